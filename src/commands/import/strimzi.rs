//! Expresses the sections `tls` and `authentication` of Strimzi's `KafkaConnect` as consumer properties. A
//! connector can then override them as it does in Connect.
//!
//! The content of a Kubernetes secret is not in the resource, so it becomes a reference to a mounted file.

use yaml_rust2::Yaml;

use super::kubernetes::scalar;
use super::settings::{ConnectorSettings, MOUNTED};

const SECRETS: &str = "/run/secrets";

/// The fields of the type `oauth`, each with the option of Strimzi's login module that it sets.
const OAUTH: [(&str, &str); 8] = [
    ("accessTokenLocation", "oauth.access.token.location"),
    ("audience", "oauth.audience"),
    ("clientAssertionLocation", "oauth.client.assertion.location"),
    ("clientAssertionType", "oauth.client.assertion.type"),
    ("clientId", "oauth.client.id"),
    ("grantType", "oauth.client.credentials.grant.type"),
    ("scope", "oauth.scope"),
    ("tokenEndpointUri", "oauth.token.endpoint.uri"),
];

/// Likewise for the fields that select a file of a secret.
const OAUTH_SECRETS: [(&str, &str); 3] = [
    ("accessToken", "oauth.access.token.location"),
    ("clientAssertion", "oauth.client.assertion.location"),
    ("clientSecret", "oauth.client.secret"),
];

/// The fields of the type `oauth` that are refused, each with the fix.
const UNSUPPORTED_OAUTH: [(&str, &str); 3] = [
    ("disableTlsHostnameVerification", "Use a host name that the certificate of the token endpoint has"),
    ("passwordSecret", "Use clientId and clientSecret"),
    ("refreshToken", "Use clientId and clientSecret"),
];

struct StrimziLogin<'s> {
    settings: &'s mut ConnectorSettings,
    file: &'s str,
    /// The consumer properties of `spec.config`.
    configured: Vec<String>,
}

pub(super) fn add_login(settings: &mut ConnectorSettings, spec: &Yaml, file: &str) {
    let configured = settings.unhandled("consumer.");
    let mut login = StrimziLogin { settings, file, configured };
    let has_tls = spec["tls"].as_hash().is_some();
    if has_tls && let Err(why) = login.tls(&spec["tls"]) {
        login.settings.refuse("spec.tls", why);
    }

    let authentication = &spec["authentication"];
    if authentication.as_hash().is_some()
        && let Err(why) = login.authentication(authentication)
    {
        login.settings.refuse("spec.authentication", why);
    }

    let has_sasl = match authentication["type"].as_str() {
        None | Some("tls") => false,
        Some("custom") => authentication["sasl"].as_bool() == Some(true),
        Some(_) => true,
    };
    login.protocol(match (has_sasl, has_tls) {
        (true, true) => "SASL_SSL",
        (true, false) => "SASL_PLAINTEXT",
        (false, true) => "SSL",
        (false, false) => "PLAINTEXT",
    });
}

/// Reports the section `rack`, from which Strimzi derives the consumer's rack anew in each pod.
pub(super) fn report_rack(settings: &mut ConnectorSettings, spec: &Yaml) {
    if let Some(label) =
        scalar(&spec["rack"]["topologyKey"]).filter(|_| !settings.has("consumer.client.rack"))
    {
        let says = format!(
            "to keep reading from the nearest replica, set ONCESINK_KAFKA__CLIENT__RACK in each pod to the label \
             {label} of its node"
        );
        settings.remark("spec.rack", says);
    }
}

impl StrimziLogin<'_> {
    /// Sets the protocol. Strimzi writes it after the settings of `spec.config`, so it overrides them.
    fn protocol(&mut self, protocol: &str) {
        const CONSUMER: &str = "consumer.security.protocol";
        let ignored =
            format!("ignored, because Strimzi derives {protocol} from spec.tls and spec.authentication");
        let given = self.settings.get(CONSUMER);

        self.settings.replace("security.protocol", &ignored);
        if given.as_ref().is_some_and(|given| !given.eq_ignore_ascii_case(protocol)) {
            self.settings.remark(&format!("{CONSUMER} in spec.config"), ignored);
        }

        if given.is_some() || protocol != "PLAINTEXT" {
            self.settings.add(CONSUMER, protocol, self.file);
        }
    }

    /// Sets any other property. Strimzi writes those before the settings of `spec.config`, which override them.
    fn set(&mut self, property: &str, value: &str) {
        let key = format!("consumer.{property}");
        if self.configured.contains(&key) {
            let says = "overrides the value from spec.tls or spec.authentication, as in Strimzi";
            return self.settings.remark(&format!("{key} in spec.config"), says);
        }
        self.settings.add(&key, value, self.file);
    }

    fn tls(&mut self, tls: &Yaml) -> Result<(), String> {
        let files = self.certificates(&tls["trustedCertificates"])?;
        if !files.is_empty() {
            let references = Vec::from_iter(files.iter().map(|file| reference(file)));
            self.set("ssl.truststore.certificates", &references.join("\n"));
        }
        Ok(())
    }

    fn authentication(&mut self, section: &Yaml) -> Result<(), String> {
        match required(section, "type")?.as_str() {
            "tls" => {
                let certificate = self.path(&section["certificateAndKey"], "certificate")?;
                let key = self.path(&section["certificateAndKey"], "key")?;
                self.set("ssl.keystore.certificate.chain", &reference(&certificate));
                self.set("ssl.keystore.key", &reference(&key));
            }
            kind @ ("plain" | "scram-sha-256" | "scram-sha-512") => {
                let module = if kind == "plain" { "PlainLoginModule" } else { "ScramLoginModule" };
                let user = required(section, "username")?;
                let password = reference(&self.path(&section["passwordSecret"], "password")?);
                self.sasl(
                    &kind.to_uppercase(),
                    module,
                    &[option("username", &user), option("password", &password)],
                );
            }
            "oauth" => self.oauth(section)?,
            "custom" => {
                pairs(&section["config"]).for_each(|(property, value)| self.set(&property, &value));
            }
            other => {
                return Err(format!(
                    "the type {other:?} is not supported. The supported types are: tls, plain, \
                     scram-sha-256, scram-sha-512, oauth, custom"
                ));
            }
        }
        Ok(())
    }

    fn sasl(&mut self, mechanism: &str, module: &str, options: &[String]) {
        self.set("sasl.mechanism", mechanism);
        self.set("sasl.jaas.config", &format!("{module} required {};", options.join(" ")));
    }

    /// Sets the login even if some fields are refused, so that a draft has the others.
    fn oauth(&mut self, section: &Yaml) -> Result<(), String> {
        let has = |field: &str| !section[field].is_badvalue() && section[field].as_bool() != Some(false);
        let unsupported = UNSUPPORTED_OAUTH.iter().filter(|(field, _)| has(field));
        let mut problems =
            Vec::from_iter(unsupported.map(|(field, fix)| format!("{field} is not supported. {fix}")));

        let mut options = Vec::from_iter(
            OAUTH.iter().filter_map(|(field, name)| Some(option(name, &scalar(&section[*field])?))),
        );
        let extensions = pairs(&section["saslExtensions"]);
        options
            .extend(extensions.map(|(name, value)| option(&format!("oauth.sasl.extension.{name}"), &value)));

        for (field, name) in OAUTH_SECRETS.into_iter().filter(|(field, _)| has(field)) {
            match self.path(&section[field], "key") {
                Ok(path) if name.ends_with(".location") => options.push(option(name, &path)),
                Ok(path) => options.push(option(name, &reference(&path))),
                Err(why) => problems.push(format!("{field}: {why}")),
            }
        }

        match self.certificates(&section["tlsTrustedCertificates"]).as_deref() {
            Ok([]) => {}
            Ok([file]) => options
                .extend([option("ssl.truststore.location", file), option("ssl.truststore.type", "PEM")]),
            Ok(_) => problems.push(
                "tlsTrustedCertificates has several entries. Put the certificates into one file".to_owned(),
            ),
            Err(why) => problems.push(format!("tlsTrustedCertificates: {why}")),
        }

        self.sasl("OAUTHBEARER", "OAuthBearerLoginModule", &options);
        if problems.is_empty() { Ok(()) } else { Err(problems.join("; ")) }
    }

    fn certificates(&mut self, list: &Yaml) -> Result<Vec<String>, String> {
        let path = |entry: &Yaml| match scalar(&entry["pattern"]) {
            None => self.path(entry, "certificate"),
            Some(_) => match required(entry, "secretName")? {
                // Strimzi creates this secret itself, so the name of its certificate is known.
                secret if secret.ends_with("-cluster-ca-cert") => Ok(self.mount(&secret, "ca.crt")),
                secret => Err(format!(
                    "the files that match the pattern in the secret {secret} are not known. Name each of \
                     them with certificate"
                )),
            },
        };
        list.as_vec().into_iter().flatten().map(path).collect()
    }

    /// Returns the path of the file that `field` selects from a secret.
    fn path(&mut self, selector: &Yaml, field: &str) -> Result<String, String> {
        Ok(self.mount(&required(selector, "secretName")?, &required(selector, field)?))
    }

    fn mount(&mut self, secret: &str, file: &str) -> String {
        let directory = format!("{SECRETS}/{secret}");
        self.settings
            .remark(&format!("(secret {secret})"), format!("mount this Kubernetes secret at {directory}"));
        format!("{directory}/{file}")
    }
}

fn required(section: &Yaml, field: &str) -> Result<String, String> {
    scalar(&section[field]).ok_or_else(|| format!("its field {field} is missing"))
}

fn pairs(section: &Yaml) -> impl Iterator<Item = (String, String)> {
    section.as_hash().into_iter().flatten().filter_map(|(name, value)| scalar(name).zip(scalar(value)))
}

fn reference(path: &str) -> String {
    format!("{MOUNTED}{path}}}")
}

fn option(name: &str, value: &str) -> String {
    format!("{name}={value:?}")
}
