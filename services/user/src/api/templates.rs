//! The API types for mail whose text is stored in the account.

use super::{ANY_EMAIL, EMAIL, SHORT, URL, given};
use wire::limits::Bound;

const KIND: Bound = given(64, "missing kind");
const SUBJECT: Bound = Bound::bytes(0, 998);
const TEXT: Bound = Bound::bytes(0, 16 << 10);

wire::api_types! {
    /// Set the text of a mail that end users can request. This replaces the whole template.
    pub struct SetMailTemplateRequest {
        /// The kind of mail: `verification`, `password_reset` or `magic_link`.
        #[schemars(transform = KIND.on())]
        pub kind: String,
        /// The subject. Leave it empty for the built-in one.
        #[schemars(transform = SUBJECT.on())]
        pub subject: String,
        /// The plain text, with `$micro_verification_link` or `$code`. Leave it empty for the built-in one.
        #[schemars(transform = TEXT.on())]
        pub text_content: String,
        /// The sender's name.
        #[schemars(transform = SHORT.on())]
        pub from_name: String,
        /// The URL to which a verification link leads. If it is empty, a line of text is shown.
        #[schemars(transform = URL.on())]
        pub redirect_url: String,
        /// The URL to which a verification link leads once it is no longer valid. If it is empty, an error is shown.
        #[schemars(transform = URL.on())]
        pub failure_redirect_url: String,
    }

    /// List the templates of the mails that end users can request.
    pub struct ListMailTemplatesRequest {}

    /// The text of one kind of mail.
    pub struct MailTemplate {
        /// The kind of mail: `verification`, `password_reset` or `magic_link`.
        pub kind: String,
        /// The subject.
        pub subject: String,
        /// The plain text, with its placeholder for the link or code.
        pub text_content: String,
        /// The sender's name.
        pub from_name: String,
        /// The URL to which a verification link leads.
        pub redirect_url: String,
        /// The URL to which a verification link leads once it is no longer valid.
        pub failure_redirect_url: String,
    }

    /// The templates in use.
    pub struct ListMailTemplatesResponse {
        /// One template for each kind of mail, including those that are built in. `magic_link` is listed only while
        /// it is set or magic links are on.
        pub templates: Vec<MailTemplate>,
    }

    /// Mail a user a link that verifies their address. The link works for 24 hours.
    ///
    /// Without `subject` and `text_content`, empty fields are taken from the `verification` template. An end user's
    /// mail always comes from the template, and goes to their own address.
    pub struct SendVerificationEmailV2Request {
        /// The user's email address. An end user can leave it empty.
        #[schemars(transform = ANY_EMAIL.on())]
        pub email: String,
        /// The mail's subject.
        #[schemars(transform = SUBJECT.on())]
        pub subject: String,
        /// The plain text. `$micro_verification_link` is replaced by the link, and may occur up to five times.
        #[schemars(transform = TEXT.on())]
        pub text_content: String,
        /// The URL to which the browser is sent on success. If it is empty, a line of text is shown.
        #[schemars(transform = URL.on())]
        pub redirect_url: String,
        /// The URL to which the browser is sent if the link is no longer valid. If it is empty, an error is shown.
        #[schemars(transform = URL.on())]
        pub failure_redirect_url: String,
        /// The sender's name.
        #[schemars(transform = SHORT.on())]
        pub from_name: String,
    }

    /// Mail a user a code for ResetPassword. This cancels any earlier code.
    ///
    /// Without `subject` and `text_content`, empty fields are taken from the `password_reset` template. For an end user
    /// only `email` is read, and the reply does not say whether a mail was sent.
    pub struct SendPasswordResetEmailV2Request {
        /// The user's email address.
        #[schemars(transform = EMAIL.on())]
        pub email: String,
        /// The mail's subject.
        #[schemars(transform = SUBJECT.on())]
        pub subject: String,
        /// The plain text. Every `$code` is replaced by the code.
        #[schemars(transform = TEXT.on())]
        pub text_content: String,
        /// The sender's name.
        #[schemars(transform = SHORT.on())]
        pub from_name: String,
        /// The lifetime of the code in seconds. The default is 1800.
        #[schemars(transform = Bound::up_to(86_400).on())]
        pub expiration: i64,
    }
}
