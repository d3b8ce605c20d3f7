//! What the columns of a CSV file mean, judged by their headings.
//!
//! A heading is normalised and split into words. Numbers and qualifiers such as `home` are set aside, and the remaining
//! words are joined and looked up in [`HEADINGS`]. `Home Phone 2`, `home_phone` and `PHONE (home)` therefore all mean a
//! phone number with the label `home`.

use crate::service::book::NamePart;
use crate::service::commands::FIELDS;
use service_support_text::fold;

const HEADING_CHARS_MAX: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// A value of the field with this name.
    Field(&'static str),
    /// A list field as `Export` writes it, with one `label: value` on each line.
    List(&'static str),
    Name(NamePart),
    /// A company or nickname.
    OtherName,
    /// A part of an address. The parts are written in the order of these numbers.
    AddressPart(u8),
    /// The year (0), month (1) or day (2) of the birthday.
    BirthdayPart(usize),
    /// The label of another column's values.
    Label,
    Unknown,
}

use Meaning::*;

/// The headings of Google, Outlook and Thunderbird, and the usual ones in English, German, French, Spanish, Italian,
/// Portuguese and Dutch, with the basic ones in Russian, Chinese and Japanese.
const HEADINGS: &[(Meaning, &str)] = &[
    (
        Field("name"),
        "name fullname displayname contact contactname customername clientname membername studentname employeename \
        guestname person nom nomcomplet nombre nombrecompleto nome nomecompleto naam anzeigename фио 姓名 名前 氏名",
    ),
    (Name(NamePart::Prefix), "prefix nameprefix salutation honorific anrede"),
    (Name(NamePart::Given), "firstname first givenname forename fname vorname prenom voornaam primeironome имя 名"),
    (Name(NamePart::Middle), "middlename middle additionalname weiterevornamen segundonombre tussenvoegsel отчество"),
    (
        Name(NamePart::Family),
        "lastname last familyname surname lname nachname familienname nomdefamille apellido apellidos cognome \
        sobrenome achternaam фамилия 姓",
    ),
    (Name(NamePart::Suffix), "suffix namesuffix"),
    (
        OtherName,
        "company companyname organization organisation organizationname organisationname nickname firma societe \
        entreprise empresa azienda bedrijf компания 公司 会社名",
    ),
    (
        Field("emails"),
        "email mail emailaddress emailaddresses emailid emailadresse emailadres courriel adresseemail \
        adressedemessagerie correo correoelectronico почта электроннаяпочта 邮箱 电子邮件 メール メールアドレス",
    ),
    (
        Field("phones"),
        "phone phonenumber phonenumbers phoneno telephone telephonenumber tel telno number contactnumber contactno \
        mobile mobilenumber mobileno cell cellphone cellnumber cellular fax faxnumber pager pagernumber callback isdn \
        telex whatsapp telefon telefonnummer mobil mobiltelefon handy portable numerodetelephone telefono movil \
        celular cellulare telefone telefoon telefoonnummer mobiel телефон 电话 手机 電話 電話番号",
    ),
    (Field("links"), "link url web website webpage homepage webseite siteweb sitioweb photo"),
    (Field("social_medias"), "socialmedia im imaddress screenname skype twitter instagram facebook linkedin telegram"),
    (
        Field("birthday"),
        "birthday birthdate dateofbirth dob bday born geburtstag geburtsdatum datedenaissance anniversaire cumpleanos \
        fechadenacimiento compleanno datadinascita datadenascimento verjaardag geboortedatum деньрождения 生日 誕生日",
    ),
    (BirthdayPart(0), "birthyear"),
    (BirthdayPart(1), "birthmonth"),
    (Field("note"), "note notes comment comments remarks notiz notizen bemerkung notas notities заметки 备注 メモ"),
    (Field("tags"), "tag labels group groups groupmembership category categories kategorien categorias"),
    (Field("addresses"), "addressformatted fulladdress"),
    (AddressPart(0), "pobox addresspobox"),
    (
        AddressPart(1),
        "address addressline street streetaddress addressstreet postaladdress mailingaddress adresse anschrift strasse \
        rue direccion calle indirizzo endereco adres straat адрес 地址 住所",
    ),
    (AddressPart(2), "addressextendedaddress"),
    (AddressPart(3), "city town addresscity ort stadt ville ciudad citta cidade plaats woonplaats город"),
    (AddressPart(4), "state province stateprovince region county addressregion bundesland provincia"),
    (AddressPart(5), "zip zipcode postcode postalcode addresspostalcode plz postleitzahl codepostal codigopostal"),
    (AddressPart(6), "country countryregion addresscountry land landregion pays pais paese страна"),
];

/// Words that say which of several phones or addresses a column holds.
const QUALIFIERS: &str = "home work business office other personal private primary secondary alternate billing \
    shipping privat geschaftlich domicile bureau casa trabajo";
/// The words of a heading, other than the qualifiers, that become part of the label.
const KINDS: &str = "mobile cell cellphone cellular fax pager callback isdn telex whatsapp car radio assistant company \
    main mobil mobiltelefon handy portable movil celular cellulare mobiel photo skype twitter instagram facebook \
    linkedin telegram";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

#[derive(Clone, Debug)]
pub struct Column {
    pub heading: String,
    pub meaning: Meaning,
    /// The label that the heading gives to its values.
    pub label: String,
    /// The column that holds the label of this one's values: `Phone 1 - Label` for `Phone 1 - Value`.
    pub label_column: Option<usize>,
    /// Columns of one group belong together, such as a value and its label, or the parts of an address.
    pub group: String,
}

impl Column {
    pub fn of(heading: &str) -> Column {
        let heading: String = heading.trim_start_matches('\u{feff}').trim().chars().take(HEADING_CHARS_MAX).collect();
        let mut words = words(&heading);
        words.retain(|word| !is_in("required optional your", word));
        let is_label = words.len() > 1 && words.last().is_some_and(|last| is_in("label type", last));
        if is_label || (words.len() > 1 && words.last().is_some_and(|last| last == "value")) {
            words.pop();
        }
        let pick = |is_wanted: &dyn Fn(&str) -> bool| -> Vec<&str> {
            words.iter().map(String::as_str).filter(|word| is_wanted(word)).collect()
        };
        let is_number = |word: &str| word.bytes().all(|c| c.is_ascii_digit());
        let label = pick(&|word| is_in(QUALIFIERS, word) || is_in(KINDS, word)).join(" ");
        let core = pick(&|word| !is_number(word) && !is_in(QUALIFIERS, word));
        let meaning = match meaning(&core) {
            _ if is_label => Label,
            // `Business Name` and `Name 2` are not the person's name.
            Field("name") | Name(_) if core.len() < words.len() => Unknown,
            meaning => meaning,
        };
        let group = match meaning {
            // Google numbers whole addresses (`Address 2 - City`). In other formats the number identifies a line within
            // one address.
            AddressPart(_) | Field("addresses") if heading.contains(" - ") => {
                format!("address{label}{}", pick(&is_number).concat())
            }
            AddressPart(_) | Field("addresses") => format!("address{label}"),
            _ => words.concat(),
        };
        Column { heading, meaning, label, label_column: None, group }
    }

    /// Returns whether the column can give a contact its name.
    pub fn can_name(&self) -> bool {
        matches!(self.meaning, Name(_) | OtherName | Field("name" | "emails" | "phones") | List("emails" | "phones"))
    }
}

/// Splits a heading into words and numbers, in lower case and without accents.
fn words(heading: &str) -> Vec<String> {
    let mut spaced = String::new();
    for c in heading.chars() {
        let after_letter = spaced.ends_with(char::is_alphabetic) && c.is_ascii_digit();
        if after_letter || (spaced.ends_with(char::is_lowercase) && c.is_uppercase()) {
            spaced.push(' ');
        }
        spaced.push(c);
    }
    fold(&spaced).split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(String::from).collect()
}

fn meaning(words: &[&str]) -> Meaning {
    let key = words.concat();
    let is_exported = |field: &&str| super::is_list(field) && field.replace('_', "") == key;
    if let Some(field) = FIELDS.into_iter().find(is_exported) {
        return List(field);
    }
    let known = HEADINGS.iter().find(|(_, keys)| is_in(keys, &key)).map(|(meaning, _)| *meaning);
    known.unwrap_or(match words.last() {
        Some(&("phone" | "telephone" | "fax" | "mobile")) => Field("phones"),
        _ if words.len() <= 3 && (key.ends_with("email") || key.ends_with("emailaddress")) => Field("emails"),
        _ => Unknown,
    })
}

/// Reads a header row, and resolves the headings whose meaning depends on the others.
pub fn columns<'a>(headings: impl Iterator<Item = &'a str>) -> Vec<Column> {
    let mut columns: Vec<Column> = headings.map(Column::of).collect();
    let has_birth_month = columns.iter().any(|column| column.meaning == BirthdayPart(1));
    for at in 0..columns.len() {
        if columns[at].heading.is_empty() {
            columns[at].heading = format!("Column {}", at + 1);
        }
        match columns[at].meaning {
            Field("birthday") if has_birth_month && columns[at].group == "birthday" => {
                columns[at].meaning = BirthdayPart(2);
            }
            Label => {
                let group = columns[at].group.clone();
                let takes_label = |column: &&mut Column| {
                    let has_labels = matches!(column.meaning, Field(field) if field != "tags" && super::is_list(field));
                    let is_pair = column.meaning == Unknown && column.heading.ends_with("Value");
                    column.group == group && (has_labels || is_pair || matches!(column.meaning, AddressPart(_)))
                };
                let labelled = columns.iter_mut().filter(takes_label).map(|column| column.label_column = Some(at));
                if labelled.count() == 0 {
                    columns[at].meaning = Unknown;
                }
            }
            _ => {}
        }
    }
    columns
}
