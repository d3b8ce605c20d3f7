//! Resolves the paths of queries, rules, lookups, orders and indexes against a schema.
//!
//! A path whose first name is a reference continues in the record that it names. In `any(…)` and `count(…)`, a path can
//! end in `TABLE.FIELD`, the records that refer back. The resolver turns both into
//! [related](crate::service::query::related) tests, and reports the names and types that cannot be what was meant.

use super::names::{self, Named};
use super::shape::{self, ANY, LIST, NULL, NUMBER, TEXT, Types};
use super::typed_query::Typed;
use super::{Reference, Schema};
use crate::api::inner::normalized;
use crate::api::{BAD_QUERY, NOT_FOUND};
use crate::service::query::distance::{self, Point};
use crate::service::query::related::{Link, Operand, Related, Resolved};
use crate::service::query::rule::User;
use crate::service::query::terms::{self, Term};
use crate::service::query::{self, ALWAYS, Comparison, NEVER, Query, Test, order};
use crate::service::record::field;
use sdk::{Error, Reason, Result, Time};
use serde_json::Value;
use service_support_query::field_types::Openness;
use service_support_query::syntax::{Expr, Operator, Side, spelled};
use std::sync::Arc;

/// The most references that are followed one after another.
pub const DEPTH_MAX: usize = 6;

/// Returns an end user's read rule for a table, or `None` if the table is closed to end users.
pub type ReadRules<'a> = &'a mut dyn FnMut(&str) -> Result<Option<Arc<Query>>>;

/// Whose paths are resolved.
pub enum Author<'a> {
    /// A caller with an ordinary token.
    Token,
    /// An end user, who sees related records under their read rules and gets no suggestions.
    EndUser(ReadRules<'a>),
    /// A schema that is being set.
    NewSchema,
    /// A stored rule that is applied to this user. Its paths have been checked already.
    Rule(&'a User),
}

/// What the resolved paths depend on, and what is wrong with them.
#[derive(Default)]
pub struct Findings {
    /// The mistakes, as the errors with which they are refused.
    pub problems: Vec<Error>,
    /// The warnings about what may well be intended.
    pub remarks: Vec<String>,
    /// A mistake that makes records match because they lack a field that they cannot have.
    pub matches_by_absence: Option<Error>,
    /// The same for a field that an open table may have, but whose name resembles a declared one.
    pub likely_typo: Option<Error>,
    pub followed: Vec<Followed>,
    /// In a new schema, the table and the name of each top-level field that is tested.
    pub tested: Vec<(String, String)>,
    pub uses_time: bool,
}

/// A reference that a path follows.
pub struct Followed {
    /// The table that it leads to.
    pub table: String,
    /// The referring field, if the path leads from the tested record straight to those that refer to it.
    pub back: Option<String>,
}

/// Where a path starts.
#[derive(Clone, Default)]
struct Scope {
    table: String,
    /// Within `any(…)` over an array, the array's path and a dot.
    array: String,
    depth: usize,
    /// Whether the caller must learn nothing about the table.
    is_closed: bool,
    is_negated: bool,
    /// Whether a record can match because none of its children does, or because a lookup finds nothing.
    counts_absence: bool,
}

impl Scope {
    fn typed<'a>(&'a self, schema: &'a Schema) -> Typed<'a> {
        Typed { schema, table: &self.table, array: &self.array }
    }
}

pub struct Resolver<'a> {
    schema: &'a Schema,
    now: Time,
    author: Author<'a>,
    /// The part of the request or schema that is being resolved, and the reason for its errors.
    place: (String, Reason),
    pub findings: Findings,
}

impl<'a> Resolver<'a> {
    pub fn new(schema: &'a Schema, now: Time, author: Author<'a>) -> Resolver<'a> {
        Resolver { schema, now, author, place: ("query".into(), BAD_QUERY), findings: Findings::default() }
    }

    /// Names the part of the request or schema that the following paths belong to.
    pub fn at(&mut self, place: &str, reason: Reason) -> &mut Self {
        self.place = (place.into(), reason);
        self
    }

    fn error(&self, why: &str) -> Error {
        self.place.1.because(format!("{}: {why}", self.place.0))
    }

    pub fn report(&mut self, why: &str) {
        let error = self.error(why);
        if !self.findings.problems.contains(&error) {
            self.findings.problems.push(error);
        }
    }

    fn remark(&mut self, why: &str) {
        let remark = self.error(why).detail;
        if !self.findings.remarks.contains(&remark) {
            self.findings.remarks.push(remark);
        }
    }

    pub fn query(&mut self, table: &str, query: Query) -> Result<Query> {
        self.condition(&Scope { table: table.into(), ..Default::default() }, query)
    }

    /// Resolves a canonical field, count or distance. It is a mistake if it can have none of the types `wanted`.
    pub fn value(&mut self, table: &str, field: &str, wanted: Types) -> Result<Operand> {
        let scope = Scope { table: table.into(), ..Default::default() };
        if let Some(path) = order::argument(field, "count") {
            return self.count(&scope, path, ALWAYS);
        }
        if let Some((path, point)) = distance::of_key(field) {
            return self.distance(&scope, path, point);
        }
        let (operand, named) = self.field(&scope, field)?;
        self.expect(field, named.types, wanted);
        Ok(operand)
    }

    /// Checks a field in a place where references are not followed. `advice` says what to do instead.
    pub fn own_field(&mut self, table: &str, field: &str, advice: &str) {
        let scope = Scope { table: table.into(), ..Default::default() };
        if let Err(error) = self.current(&scope, field) {
            self.findings.problems.push(error);
        } else if self.forward(&scope, field::path_of(field)).is_some() {
            self.report(&format!("{field} is a field of another record. {advice}"));
        } else {
            self.check(&scope, field, false);
        }
    }

    pub fn lookup(&mut self, name: &str, user: &User) -> Result<Resolved> {
        let missing = || NOT_FOUND.because(format!("there is no lookup {name}"));
        let lookup = self.schema.lookups.get(name).ok_or_else(missing)?;
        let (table, (mut condition, is_known)) = (normalized(&lookup.table), lookup.condition_for(user)?);
        if !matches!(self.author, Author::NewSchema) {
            condition = query::simplify(condition);
        }
        let field = Typed::of(self.schema, &table).equated(&lookup.field);
        let scope = Scope { table: table.clone(), counts_absence: true, ..Default::default() };
        let (condition, field) = (self.condition(&scope, condition)?, self.value(&table, &field, ANY)?);
        Ok(Resolved { name: format!("{}.{}", lookup.table, lookup.field), table, field, condition, is_known })
    }

    fn condition(&mut self, scope: &Scope, query: Query) -> Result<Query> {
        let mut each = |parts: Vec<Query>| parts.into_iter().map(|part| self.condition(scope, part)).collect();
        match query {
            Expr::All(parts) => Result::map(each(parts), joined),
            Expr::Any(parts) => Result::map(each(parts), Expr::Any),
            Expr::Not(inner) => {
                let scope = Scope { is_negated: !scope.is_negated, ..scope.clone() };
                let inner = self.condition(&scope, *inner)?;
                Ok(scope.typed(self.schema).negate(inner))
            }
            Expr::AnyItem(path, inner) => self.any(scope, &path, *inner),
            Expr::Is(Comparison { test: Test::Terms(terms, operator), .. }) => self.terms(scope, *terms, operator),
            Expr::Is(comparison) => self.comparison(scope, comparison),
        }
    }

    /// Returns a canonical field with the current form of its first name.
    fn current(&mut self, scope: &Scope, field: &str) -> Result<String> {
        if !scope.array.is_empty() {
            return Ok(field.into());
        }
        let (declared, is_new) = (self.schema.declared(&scope.table), matches!(self.author, Author::NewSchema));
        let field = declared.field(field);
        let name = field::split_first(field::path_of(&field)).0;
        if let Some(why) = declared.objection(&name)
            && (is_new || (!scope.is_closed && declared.retired.contains_key(&*name)))
        {
            return Err(self.error(&why));
        }
        self.findings.tested.extend(is_new.then(|| (scope.table.clone(), name.to_string())));
        Ok(field)
    }

    /// If a path goes through a reference, returns the reference and the rest of the path.
    fn forward<'p>(&self, scope: &Scope, path: &'p str) -> Option<(&'a Reference, &'p str)> {
        let (name, rest) = field::split_first(path);
        let rest = rest.filter(|_| scope.array.is_empty())?;
        Some((self.schema.tables.get(&scope.table)?.reference(&name)?, rest))
    }

    /// If a path names the records that refer back, returns their table and its reference.
    fn backward(&self, scope: &Scope, path: &str) -> Option<(&'a str, &'a Reference)> {
        let (table, rest) = field::split_first(path);
        let (name, more) = field::split_first(rest?);
        self.schema.referrer(&scope.table, &table, &name).filter(|_| more.is_none() && scope.array.is_empty())
    }

    /// Follows a reference forwards, or backwards to the table `child`.
    fn follow(&mut self, scope: &Scope, reference: &Reference, child: Option<&str>) -> Result<(Link, Scope)> {
        if scope.depth == DEPTH_MAX {
            return Err(self.error(&format!("a path follows at most {DEPTH_MAX} references")));
        }
        let (table, path) = (child.unwrap_or(&reference.table).to_string(), reference.path.clone());
        let rule = match &mut self.author {
            Author::EndUser(rules) => rules(&table)?,
            _ => Some(Arc::new(ALWAYS)),
        };
        let back = (child.is_some() && scope.depth == 0).then(|| path.clone());
        self.findings.followed.push(Followed { table: table.clone(), back });
        let is_closed = scope.is_closed || rule.is_none();
        let scope = Scope { table: table.clone(), depth: scope.depth + 1, is_closed, ..scope.clone() };
        Ok((Link { table, path, rule: rule.unwrap_or_else(|| Arc::new(NEVER)) }, scope))
    }

    fn comparison(&mut self, scope: &Scope, comparison: Comparison) -> Result<Query> {
        let Comparison { field, test, is_strict } = comparison;
        let field = self.current(scope, &field)?;
        if let Some((reference, rest)) = self.forward(scope, field::path_of(&field)) {
            let ((link, scope), field) = (self.follow(scope, reference, None)?, field::with_path(&field, rest));
            let inner = self.comparison(&scope, Comparison { field, test, is_strict })?;
            return Ok(Related::Parent(link, inner).into_query());
        }
        let types = self.check(scope, &field, test == Test::Exists && scope.is_negated).types;
        let Comparison { field, mut test, is_strict } = self.typed(scope, Comparison { field, test, is_strict });
        match &test {
            Test::In(values) => {
                for value in values.iter() {
                    let spelled = value.as_str().filter(|_| !is_strict).and_then(spelled);
                    self.expect(&field, types, shape::type_of(value) | spelled.as_ref().map_or(0, shape::type_of));
                }
            }
            Test::Beside(_, value) => self.expect(&field, types, shape::type_of(value)),
            Test::Contains(Value::String(_)) if !is_strict => self.expect(&field, types, LIST | TEXT),
            Test::Contains(_) => self.expect(&field, types, LIST),
            Test::StartsWith(_) => self.expect(&field, types, TEXT),
            Test::Lookup(name, None) => {
                if let Author::Rule(user) = self.author {
                    test = Test::Related(Arc::new(Related::Member(self.lookup(name, user)?)));
                }
            }
            _ => {}
        }
        Ok(Expr::Is(Comparison { field, test, is_strict }))
    }

    /// Converts a comparison to the declared type of its field, and checks its constants.
    fn typed(&mut self, scope: &Scope, mut comparison: Comparison) -> Comparison {
        let typed = scope.typed(self.schema);
        // A stored value that is no time thus counts neither as present nor as absent. It stays present where
        // overlooking its record could admit another, as in a lookup of bans.
        if comparison.test == Test::Exists && !scope.is_negated && !scope.counts_absence {
            comparison.field = typed.equated(&comparison.field);
        }
        let mut problem = typed.convert(&mut comparison).err();
        if scope.is_closed || matches!(self.author, Author::Rule(_)) {
            return comparison;
        }
        if let Test::Lookup(name, None) = &comparison.test {
            problem = typed.lookup_mismatch(&comparison.field, name);
        }
        let is_end_user = matches!(self.author, Author::EndUser(_));
        let unlisted = typed.unlisted(&comparison).map(|(why, advice)| if is_end_user { why } else { why + &advice });
        if let Some(why) = problem.or(unlisted) {
            self.report(&why);
        }
        comparison
    }

    fn any(&mut self, scope: &Scope, path: &str, inner: Query) -> Result<Query> {
        if let Some((child, reference)) = self.backward(scope, path) {
            let (link, mut scope) = self.follow(scope, reference, Some(child))?;
            scope.counts_absence |= scope.is_negated;
            return Ok(Related::Children(link, self.condition(&scope, inner)?).into_query());
        }
        let path = &self.current(scope, path)?;
        if let Some((reference, rest)) = self.forward(scope, path) {
            let (link, scope) = self.follow(scope, reference, None)?;
            return Ok(Related::Parent(link, self.any(&scope, rest, inner)?).into_query());
        }
        let types = self.check(scope, path, false).types;
        self.expect(path, types, LIST);
        let scope = Scope { array: format!("{}{path}.", scope.array), ..scope.clone() };
        Ok(Expr::AnyItem(path.into(), Box::new(self.condition(&scope, inner)?)))
    }

    fn count(&mut self, scope: &Scope, path: &str, condition: Query) -> Result<Operand> {
        if let Some((child, reference)) = self.backward(scope, path) {
            let (link, scope) = self.follow(scope, reference, Some(child))?;
            return Ok(Operand::Count(link, self.condition(&Scope { counts_absence: true, ..scope }, condition)?));
        }
        if let Some((reference, rest)) = self.forward(scope, path) {
            let (link, scope) = self.follow(scope, reference, None)?;
            return Ok(Operand::Parent(link, Box::new(self.count(&scope, rest, condition)?)));
        }
        let advice = match self.author {
            Author::EndUser(_) => String::new(),
            _ => suggest_link(self.schema, &scope.table, path),
        };
        Err(self.error(&format!("count() takes a TABLE.FIELD that refers to the record, and {path} is none{advice}")))
    }

    fn distance(&mut self, scope: &Scope, path: &str, point: Point) -> Result<Operand> {
        for field in ["lat", "lng"].map(|name| format!("{path}.{name}")) {
            let types = self.field(scope, &field)?.1.types;
            self.expect(&field, types, NUMBER);
        }
        Ok(Operand::Distance(Box::new(self.field(scope, path)?.0), point))
    }

    fn field(&mut self, scope: &Scope, field: &str) -> Result<(Operand, Named)> {
        let field = &self.current(scope, field)?;
        let Some((reference, rest)) = self.forward(scope, field::path_of(field)) else {
            return Ok((Operand::Field(field.into()), self.check(scope, field, false)));
        };
        let (link, scope) = self.follow(scope, reference, None)?;
        let (inner, named) = self.field(&scope, &field::with_path(field, rest))?;
        Ok((Operand::Parent(link, Box::new(inner)), Named { is_declared: true, ..named }))
    }

    fn terms(&mut self, scope: &Scope, terms: [Term; 2], operator: Operator) -> Result<Query> {
        let [left, right] = match (scope.typed(self.schema).terms(terms, operator), operator) {
            ([now @ Term::Now(_), field @ Term::Field(_)], _) => {
                return self.terms(scope, [field, now], mirrored(operator));
            }
            // This form is an ordinary comparison, which an index of `instant()` serves.
            ([Term::Field(field), Term::Now(seconds)], Operator::Beside(side)) => {
                let (field, now) = (format!("instant({})", field::path_of(&field)), self.time(seconds));
                return self.comparison(scope, Comparison { field, test: Test::Beside(side, now), is_strict: true });
            }
            ([now @ Term::Now(_), Term::Value(value)], Operator::Beside(_)) => {
                let instant = field::instant(&value).ok_or_else(|| self.error(&format!("{value} is not a time")))?;
                [now, Term::Value(instant)]
            }
            ([Term::Now(_), _] | [_, Term::Now(_)], _) => {
                return Err(self.error("compare $now with a field or a time, by <, <=, > or >="));
            }
            // A function other than `length()` on one side applies to both, as it does to a constant.
            ([Term::Field(left), Term::Field(right)], _) if !is_length(&left) && !is_length(&right) => {
                let function = if field::path_of(&left) == left { &right } else { &left };
                [&left, &right].map(|own| Term::Field(field::with_path(function, field::path_of(own))))
            }
            (terms, _) => terms,
        };
        // A band is false where the distance is unknown, so it must stay out of a negation.
        let mut band = terms::band(&left, operator, &right);
        band.retain(|_| !scope.is_negated && !scope.counts_absence);
        let name = left.name();
        let ((left, held), (right, other)) = (self.term(scope, left)?, self.term(scope, right)?);
        // Forgotten quotes must not turn a value into a field, which a writer could then set to pass the rule.
        if let (Operand::Field(field), false) = (&right, other.is_declared) {
            let why = format!("expected a value or a declared field, but got {field}. Put text in quotes");
            match self.author {
                Author::NewSchema if matches!(operator, Operator::Beside(_)) => self.report(&why),
                _ => return Err(self.error(&why)),
            }
        }
        if other.types != 0 {
            self.expect(&name, held.types, other.types & !NULL);
        }
        let compared = Related::Compared(left, operator, right).into_query();
        Ok(if band.is_empty() { compared } else { Expr::All(vec![self.condition(scope, Expr::All(band))?, compared]) })
    }

    fn term(&mut self, scope: &Scope, term: Term) -> Result<(Operand, Named)> {
        let (types, operand) = match term {
            Term::Field(field) => return self.field(scope, &field),
            Term::Count(path, condition) => (NUMBER, self.count(scope, &path, condition)?),
            Term::Distance(path, point) => (NUMBER, self.distance(scope, &path, point)?),
            Term::Now(seconds) => (TEXT, Operand::Value(self.time(seconds))),
            Term::Value(value) => (shape::type_of(&value), Operand::Value(value)),
        };
        Ok((operand, Named { types, is_declared: true, problem: None }))
    }

    fn time(&mut self, seconds: i64) -> Value {
        self.findings.uses_time = true;
        field::instant_at(i128::from(self.now.0) + i128::from(seconds) * 1_000_000_000)
    }

    /// Checks a field of the scope's own table. `matches_if_absent` says that the test holds without the field.
    fn check(&mut self, scope: &Scope, field: &str, matches_if_absent: bool) -> Named {
        let is_checked = !scope.is_closed && !matches!(self.author, Author::Rule(_));
        let Some(table) = self.schema.tables.get(&scope.table).filter(|_| is_checked) else {
            return Named { types: ANY, is_declared: true, problem: None };
        };
        let path = format!("{}{}", scope.array, field::path_of(field));
        // Old code may go on asking for a dropped field, but must not delete every record because none has it.
        if let Some(why) = table.declared.objection(&field::split_first(&path).0) {
            if matches_if_absent || scope.counts_absence {
                self.findings.matches_by_absence = Some(self.error(&why));
            }
            return Named { types: ANY, is_declared: true, problem: None };
        }
        let named = names::look_up(self.schema, table, &path);
        if let Some((problem, advice)) = &named.problem {
            let advice = if matches!(self.author, Author::EndUser(_)) { "" } else { advice.as_str() };
            let why = format!("{problem}{advice}");
            if named.types == 0 && (matches_if_absent || scope.counts_absence) {
                self.findings.matches_by_absence = Some(self.error(&why));
            } else if matches_if_absent || scope.counts_absence {
                let why = format!("{problem}, so every record may match. Correct the name, or declare it{advice}");
                self.findings.likely_typo = Some(self.error(&why));
            }
            if named.types != 0 && names::is_opened(table) { self.remark(&why) } else { self.report(&why) }
        } else if matches_if_absent && !named.is_declared && table.types.openness == Openness::Unstated {
            self.remark(&format!("{} declares no field {path}, so every record may lack it", table.name));
        }
        let (argument, result) = match field::function(field) {
            Some(field::Function::Instant) => (TEXT, named.types),
            Some(field::Function::Length) => (LIST, NUMBER),
            Some(field::Function::Integer) => (TEXT | NUMBER, NUMBER),
            _ => return named,
        };
        self.expect(field, named.types, argument);
        Named { types: result, ..named }
    }

    fn expect(&mut self, field: &str, held: Types, wanted: Types) {
        if held != 0 && held & wanted == 0 {
            let (path, held, wanted) = (field::path_of(field), shape::describe(held), shape::describe(wanted));
            self.report(&format!("{path} is {held}, but is used as {wanted}"));
        }
    }
}

/// Returns the sentence that names the reference of `table`, or to it, that is nearest to `name`, if there is one.
pub fn suggest_link(schema: &Schema, table: &str, name: &str) -> String {
    let back = schema.referrers(table).into_iter().map(|(child, field, _)| format!("{}.{field}", child.name));
    let own = schema.tables.get(table).into_iter().flat_map(|table| table.references.keys().cloned());
    let known: Vec<String> = back.chain(own).collect();
    let meant = shape::nearest(name, known.iter().map(String::as_str), name.len());
    meant.map(|meant| format!(". Did you mean {meant}?")).unwrap_or_default()
}

/// Joins conditions with `and`. Those on the same parent become one, so that one index of its table can serve them all.
fn joined(parts: Vec<Query>) -> Query {
    let mut all: Vec<Query> = vec![];
    for part in parts {
        let merged = all.iter().enumerate().find_map(|(at, known)| match (Related::of(known)?, Related::of(&part)?) {
            (Related::Parent(link, first), Related::Parent(same, second)) if link.path == same.path => {
                Some((at, Related::Parent(link.clone(), joined(vec![first.clone(), second.clone()]))))
            }
            _ => None,
        });
        match merged {
            Some((at, both)) => all[at] = both.into_query(),
            None => all.push(part),
        }
    }
    Expr::All(all)
}

fn is_length(field: &str) -> bool {
    field::function(field) == Some(field::Function::Length)
}

/// Returns the operator that means the same if its sides are swapped.
fn mirrored(operator: Operator) -> Operator {
    let Operator::Beside(side) = operator else { return operator };
    Operator::Beside(match side {
        Side::Below => Side::Above,
        Side::AtMost => Side::AtLeast,
        Side::AtLeast => Side::AtMost,
        Side::Above => Side::Below,
    })
}
