//! Nothing before the last `@` of a URL is printed or resolved as a host name, even if the URL is malformed.

use oncesink_test_support::process::Launch;

use crate::harness::{TIMEOUT, command_output};

/// In no word of ours.
const MARKER: &str = "Wint3r";

/// As they stand in the URL, by reference and as they are.
const PASSWORDS: [&str; 12] = [
    "Wint3r?Wint3r-x",
    "1234/Wint3r",
    "1234?Wint3r",
    "1234#Wint3r",
    "Wint3r@Wint3r/Wint3r",
    "x@Wint3r.invalid?Wint3r",
    "1?sslmode=Wint3r",
    "Wint3r%Wint3r?x=y",
    "Wint3r:Wint3r//",
    "Wint3r&Wint3r?Wint3r&Wint3r=x",
    "Wint3r?Wint3r=Wint3r&password=Wint3r",
    "[Wint3r]?/#",
];

async fn tell_nothing(kind: &str) {
    for password in PASSWORDS {
        for written in [password, "${env:PASSWORD}"] {
            let file = format!(
                "[kafka]\nbrokers = \"127.0.0.1:1\"\n[sinks.o]\ntopics = [\"t\"]\ntarget = {{ kind = \"{kind}\", url = \"{kind}://Wint3r-app:{written}@127.0.0.1:1/shop\" }}\n"
            );
            for verb in ["check", "config --resolved", "config --resolved --json"] {
                let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink"))
                    .file("oncesink.toml", &file)
                    .env("PASSWORD", password)
                    .args(verb.split(' '));
                let said = command_output(launch.run(TIMEOUT).await);
                let all = format!("{}{}", said.out, said.err);
                assert!(!all.contains(MARKER), "{verb} with {written}: {all}");
                said.assert_failure(
                    2,
                    "write ? as %3F, # as %23, / as %2F, % as %25 and @ as %40; or put the password into the option",
                );
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_that_ends_its_part_of_the_url_is_not_told_on_postgres() {
    tell_nothing("postgres").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_password_that_ends_its_part_of_the_url_is_not_told_on_mysql() {
    tell_nothing("mysql").await;
}
