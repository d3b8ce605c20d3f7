//! The tests of the services for users, payments and messages, linked into one program.

#[path = "../email/tests/email/main.rs"]
mod email;
#[path = "../otp/tests/otp/main.rs"]
mod otp;
#[path = "../password/tests/password/main.rs"]
mod password;
#[path = "../sms/tests/sms.rs"]
mod sms;
#[path = "../user/tests/user/main.rs"]
mod user;
mod user_tables;
#[path = "../wallet/tests/wallet/main.rs"]
mod wallet;
