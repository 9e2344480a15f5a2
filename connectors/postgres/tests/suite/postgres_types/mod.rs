//! Each column type accepts the documented values in every kind of statement, and stores them as the server
//! would parse their text.

mod altered;
mod documented;
mod domains;
mod enums;
mod every_path;
mod extensions;
mod keys;
mod parsed;
mod times;
mod values;
