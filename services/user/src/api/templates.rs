//! The API types for mail whose text is stored in the account.

use super::{SHORT, URL, given};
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

}
