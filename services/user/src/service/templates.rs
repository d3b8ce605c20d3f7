//! The account's mail templates. An end user can ask for a mail, but cannot put any text or link into it.

use super::mails::{self, CODE, LINK};
use super::options::OPTIONS;
use super::provider::MailProvider;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner;

/// The templates that the account has set, by kind. An empty subject or text stands for the built-in one.
pub static TEMPLATES: Table<String, MailTemplate> = Table::new("mail_templates");

struct Kind {
    name: &'static str,
    placeholder: &'static str,
    subject: &'static str,
    text: &'static str,
}

const VERIFICATION: Kind = Kind {
    name: "verification",
    placeholder: LINK,
    subject: "Verify your email address",
    text: "Open this link within 24 hours to verify your email address:\n\n$micro_verification_link\n\n\
        If you did not sign up, do not open it.\n",
};
const PASSWORD_RESET: Kind = Kind {
    name: "password_reset",
    placeholder: CODE,
    subject: "Reset your password",
    text: "Enter this code to choose a new password:\n\n$code\n\n\
        If you did not ask for it, you can ignore this mail. Your password has not changed.\n",
};
const MAGIC_LINK: Kind = Kind {
    name: "magic_link",
    placeholder: LINK,
    subject: "Your sign-in link",
    text: "Open this link within 10 minutes to sign in:\n\n$micro_verification_link\n\n\
        If you did not ask for it, you can ignore this mail.\n",
};
const KINDS: [Kind; 3] = [VERIFICATION, PASSWORD_RESET, MAGIC_LINK];

pub fn set(tx: &mut Tx, req: SetMailTemplateRequest) -> Result<Done> {
    let SetMailTemplateRequest { kind, subject, text_content, from_name, redirect_url, failure_redirect_url } = req;
    let known = KINDS.iter().find(|known| known.name == kind);
    let known = known.ok_or_else(|| BAD_MAIL.because("kind: must be verification, password_reset or magic_link"))?;
    mails::check_text(&from_name, &subject, &text_content)?;
    let has_token = known.name == VERIFICATION.name && text_content.contains(mails::TOKEN);
    if !text_content.is_empty() && !text_content.contains(known.placeholder) && !has_token {
        return Err(BAD_MAIL.because(format!("text_content: must contain {}", known.placeholder)));
    }
    for (field, url) in [("redirect_url", &redirect_url), ("failure_redirect_url", &failure_redirect_url)] {
        mails::check_url(field, url)?;
        if !url.is_empty() && known.name != VERIFICATION.name {
            return Err(BAD_MAIL.because(format!("{field}: only the verification mail has a link that redirects")));
        }
    }
    let template = MailTemplate { kind, subject, text_content, from_name, redirect_url, failure_redirect_url };
    if template == MailTemplate::default().kind(MAGIC_LINK.name.into()) {
        tx.delete_at(&TEMPLATES, &template.kind)?;
    } else {
        tx.put_at(&TEMPLATES, &template.kind, &template)?;
    }
    Ok(Done {})
}

pub fn list(view: &View, _: ListMailTemplatesRequest) -> Result<ListMailTemplatesResponse> {
    let in_use = |kind: &Kind| {
        let stored = view.get_at(&TEMPLATES, &kind.name.to_owned())?.unwrap_or_default();
        let (subject, text_content) = (or(stored.subject, kind.subject), or(stored.text_content, kind.text));
        Ok(MailTemplate { kind: kind.name.into(), subject, text_content, ..stored })
    };
    let has_magic_links = !view.get_or_default(&OPTIONS)?.magic_link_urls.is_empty()
        || view.get_at(&TEMPLATES, &MAGIC_LINK.name.to_owned())?.is_some();
    let kinds = KINDS.iter().filter(|kind| kind.name != MAGIC_LINK.name || has_magic_links);
    Ok(ListMailTemplatesResponse { templates: kinds.map(in_use).collect::<Result<_>>()? })
}

pub async fn magic_link(cx: &Cx) -> Result<MailTemplate> {
    defaults(cx, &MAGIC_LINK, "", "").await
}

pub async fn verification(cx: Cx, provider: &MailProvider, req: SendVerificationEmailRequest) -> Result<Done> {
    let template = defaults(&cx, &VERIFICATION, &req.subject, &req.text_content).await?;
    let filled = SendVerificationEmailRequest {
        email: req.email,
        subject: or(req.subject, template.subject),
        text_content: or(req.text_content, template.text_content),
        redirect_url: or(req.redirect_url, template.redirect_url),
        failure_redirect_url: or(req.failure_redirect_url, template.failure_redirect_url),
        from_name: or(req.from_name, template.from_name),
    };
    mails::verification(cx, provider, filled).await
}

pub async fn password_reset(cx: Cx, provider: &MailProvider, req: SendPasswordResetEmailRequest) -> Result<Done> {
    let template = defaults(&cx, &PASSWORD_RESET, &req.subject, &req.text_content).await?;
    let filled = SendPasswordResetEmailRequest {
        email: req.email,
        subject: or(req.subject, template.subject),
        text_content: or(req.text_content, template.text_content),
        from_name: or(req.from_name, template.from_name),
        expiration: req.expiration,
    };
    mails::password_reset(cx, provider, filled).await
}

/// Returns the template from which a request's empty fields are filled. If the request has its own subject and text,
/// the returned template is empty.
async fn defaults(cx: &Cx, kind: &Kind, subject: &str, text: &str) -> Result<MailTemplate> {
    match (subject, text) {
        ("", "") => {
            let ListMailTemplatesResponse { templates } = inner::call(cx, ListMailTemplatesRequest {}).await?;
            let listed = templates.into_iter().find(|template| template.kind == kind.name);
            listed.ok_or_else(|| NOT_ENABLED.because("magic links have just been turned off"))
        }
        ("", _) => Err(MISSING_FIELD.because("missing subject")),
        (_, "") => Err(MISSING_FIELD.because("missing text_content")),
        _ => Ok(MailTemplate::default()),
    }
}

fn or(given: String, default: impl Into<String>) -> String {
    if given.is_empty() { default.into() } else { given }
}
