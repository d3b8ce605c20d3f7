//! The built-in endpoints that a host can grant to a package. A new endpoint is closed until it is listed here.
//!
//! Do not list an endpoint that does any of the following:
//!
//! - It manages tokens, secrets or packages, or returns password hashes.
//! - It changes which code runs, or lets a worker act as that code.
//! - It sets the rules for reading the host's data or for signing in, or publishes to a topic of any name.
//! - It contacts a server of the caller's choice, which would bypass the `fetch:` grants. If only one field does that,
//!   the server's `installations::requests` can refuse the field instead.

/// The services that run users' code.
const RUN_CODE: [&str; 4] = ["actor", "app", "function", "workflow"];

/// Every built-in service has a row, even if nothing of it can be granted.
#[rustfmt::skip]
const GRANTABLE: &[(&str, &str)] = &[
    ("_", ""),
    ("account", ""),
    ("actor", "Call Classes DeadLetters Delete DeleteDeadLetters Describe Inspect List Logs ReplayDeadLetters \
        Rows Send Signal Tail Watch"),
    ("address", "LookupPostcode"),
    ("ai", "Chat Complete Edit Embed Generate Moderate Stream"),
    ("analytics", "Delete List Query Read Top Track Uniques"),
    ("answer", "Question"),
    ("app", "Domains Get List Logs Regions Resolve Status Versions"),
    ("avatar", "Generate"),
    ("bitcoin", "Balance Lookup Price Transaction"),
    ("cache", "Decrement Delete Get GetDelete GetMany Increment ListKeys Set SetMany Touch"),
    ("carbon", "Offset Purchases"),
    ("chat", "Create Delete DeleteMessage History Invite Join Kick Leave List Send Update"),
    ("comments", "Count Create Delete Events List Moderate Read Update Vote"),
    ("contact", "Birthdays Create Delete Export Import List Read Search Update"),
    ("cron", "Delete Jobs Pause Resume RotateSecret Runs Trigger"),
    ("crypto", "History News Price Quote Symbols"),
    ("currency", "Codes Convert History Rates"),
    ("db", "Aggregate Batch ConfigureSearch ConfigureTable Convert Count Create CreateIndex Delete DeleteWhere \
        DescribeDatabase DescribeTable DropDatabase DropIndex DropTable Explain ExportDatabase \
        ListDatabases ListTables Read ReadConversion ReadRules RecordMigration RenameTable Search Sql Transact \
        Truncate TryRule Update ValidateRecords Watch WatchPage"),
    ("dns", "Query Whois"),
    ("email", "Messages Outbox Parse Send Status Unsuppress Validate"),
    ("emoji", "Demojize Describe Find Flag List Print Random Search Strip"),
    ("ethereum", "Balance Broadcast Transaction"),
    ("evchargers", "ReferenceData Search"),
    ("event", "Ack ConfigureGroup Consume DeadLetters Delete DeleteDeadLetters DeleteGroup DeleteWebhook Extend \
        Groups Nack Publish PublishBatch Read ReplayDeadLetters Topics"),
    ("file", "Delete Download List Read Save Upload"),
    ("forex", "History Price Quote"),
    ("function", "Backlog Call Describe List Logs Proxy Regions Runtimes Tail Versions"),
    ("geocoding", "Lookup Reverse"),
    ("gifs", "Search"),
    ("github", "Authorize Installations ListBranches ListRepos Unlink"),
    ("google", "Search"),
    ("helloworld", "Call Stream"),
    ("holidays", "AddWorkingDays Countries Export IsHoliday List LongWeekends Next WorkingDays"),
    ("id", "Generate Parse Sequence Types"),
    ("image", "Convert Delete Detect Link List ReadRules Resize Upload"),
    ("ip", "Lookup"),
    ("joke", "Categories Daily Get Random Search"),
    ("lists", "Archive Create Delete Events Insert List Mark Move Pop Push Range Read Remove Update"),
    ("location", "Delete Follow Read Save SaveBatch Search Track"),
    ("memegen", "Delete Generate Templates"),
    ("minecraft", ""),
    ("movie", "Search"),
    ("mq", "Publish Subscribe"),
    ("news", "Headlines TopStories"),
    ("nft", "Asset Assets Collection Collections Create"),
    ("notes", "Create Delete Events History List Read Share Update"),
    ("otp", "Enroll Generate Send Unenroll Validate Verify"),
    ("package", ""),
    ("password", "Generate Strength"),
    ("ping", ""),
    ("place", "Nearby Search"),
    ("postcode", "Lookup Random Validate"),
    ("prayer", "Times"),
    ("price", "Add Delete Get History Index List Report Reports"),
    ("qr", "Codes Delete Generate"),
    ("quran", "Chapters Search Summary Verses"),
    ("routing", "Directions Eta Route"),
    ("rss", "Feed List Remove"),
    ("search", "ConfigureIndex CreateIndex Delete DeleteIndex DescribeIndex Index IndexMany ListIndexes ReadRules \
        Search"),
    ("secret", ""),
    ("sentiment", "Analyze Batch"),
    ("sms", "Outbox Send Status"),
    ("space", "Copy Create Delete DeleteMany Download Head List Move Read ReadRules Update Upload"),
    ("spam", "Batch Classify Forget Read SetLists Train"),
    ("stock", "History Price Quote"),
    ("stream", "CreateChannel DeleteChannel DeleteMessage ListChannels ListMessages SendMessage Subscribe"),
    ("sunnah", "Books Chapters Collections Hadiths"),
    ("thumbnail", ""),
    ("time", "Batch Convert List Now Zone"),
    ("translate", "Text"),
    ("tunnel", ""),
    ("twitter", "Search Timeline Trends User"),
    ("url", "Create Delete List Resolve Shorten Update"),
    ("user", "Create Delete DisableTotp EnrollTotp Events FinishOidc GetSignInOptions Import LinkProvider List \
        ListLinkedProviders ListMailTemplates ListOidcProviders ListSessions Login Logout LogoutAll Outbox \
        Read ReadSession Refresh ResetPassword RevokeSession SendMagicLink SendPasswordResetEmail \
        SendSignInLink SendVerificationEmail SetPassword SignIn SignInAsGuest SignInWithLink SignUp \
        StartOidc Suspend UnlinkProvider Update UpdatePassword VerifyEmail VerifyToken VerifyTotp"),
    ("vehicle", "Lookup"),
    ("wallet", "Authorize Balance Capture Create Credit Debit Delete Holds List Read Statement Transactions \
        Transfer Void"),
    ("weather", "Forecast Now"),
    ("wordle", "Challenge Delete Guess Leaderboard Next State Stats"),
    ("workflow", "Backlog Cancel Delete Describe List Logs Retry RetryAll Signal Start Status Workflows"),
    ("youtube", "Embed Search"),
];

/// Returns the endpoints of a built-in service that can be granted, separated by spaces.
pub(super) fn endpoints(service: &str) -> Option<&'static str> {
    GRANTABLE.iter().find(|(name, _)| *name == service).map(|(_, endpoints)| *endpoints)
}

/// Returns whether an endpoint can be granted. All those of installations and of users' own services can.
pub(super) fn contains(service: &str, endpoint: &str) -> bool {
    endpoints(service).is_none_or(|all| all.split(' ').any(|name| name == endpoint))
}

/// Returns whether an endpoint may deploy or remove code, which no package may do, even in its own services.
#[doc(hidden)]
pub fn deploys(service: &str, endpoint: &str) -> bool {
    RUN_CODE.contains(&service) && !contains(service, endpoint)
}
