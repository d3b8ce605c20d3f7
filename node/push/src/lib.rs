//! Pushes a project to an account.
