//! The name of this machine.

/// Returns the host name, or `None` if the system has none.
pub fn host_name() -> Option<String> {
    let system = nix::sys::utsname::uname().ok()?;
    let name = system.nodename().to_string_lossy();
    (!name.is_empty()).then(|| name.into_owned())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_name_is_the_one_that_uname_prints() {
        let printed = std::process::Command::new("uname").arg("-n").output().unwrap().stdout;
        assert_eq!(super::host_name().unwrap(), String::from_utf8(printed).unwrap().trim());
    }
}
