//! The examples of mail templates. They run after the examples that sign up `ada@example.com`.

use crate::api::*;
use sdk::Service;

const EMAIL: &str = "ada@example.com";

pub fn add(service: Service) -> Service {
    let verification = template("verification", "Welcome", "Verify your address: $micro_verification_link");
    let reset = template("password_reset", "Your code", "Open https://example.com/reset#$code");
    service
        .example("Set the verification template", set(verification.clone()), Done {})
        .example("Link the reset mail to your page", set(reset.clone()), Done {})
        .example(
            "List the templates",
            ListMailTemplatesRequest {},
            ListMailTemplatesResponse { templates: vec![verification, reset] },
        )
        .example("Mail a link from the template", SendVerificationEmailRequest::default().email(EMAIL.into()), Done {})
        .example("Mail a code from the template", SendPasswordResetEmailRequest::default().email(EMAIL.into()), Done {})
}

fn template(kind: &str, subject: &str, text: &str) -> MailTemplate {
    MailTemplate::default().kind(kind.into()).subject(subject.into()).text_content(text.into())
}

fn set(MailTemplate { kind, subject, text_content, .. }: MailTemplate) -> SetMailTemplateRequest {
    SetMailTemplateRequest { kind, subject, text_content, ..Default::default() }
}
