//! With TLS, passwords and certificates, each row is written once and each refusal is reported in one line.

mod authorities;
mod ca_files;
mod database;
mod fixture;
mod flow;
mod kafka;
mod libraries;
mod logins;
mod rotation;
