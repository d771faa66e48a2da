//! Makes the configuration of one installation from a recipe, and keeps its comments.
//!
//! This edits text, so a recipe keeps to a form. The line `bridge:` has only the id. A session begins with its
//! `url`, and is on one line if it has a `client_id`. The first route names the source and then the destination.

use crate::first::{FirstSettings, ServerAccess, TopicPrefix};
use crate::yaml::{self, YamlWriter};

/// The id of the bridge in most recipes. Their comments and the topics of their events have it too.
const SAMPLE_ID: &str = "plant-7";
/// The levels that name the sample site in the topics of a recipe. The last level is the name of the site.
const SAMPLE_SITES: [&str; 2] = ["plants/7", "erp/line-3"];
/// The time zone in a recipe whose users have to name their own.
const SAMPLE_ZONE: &str = "zone: Europe/Berlin";
/// The name of a gateway in the recipe for a fleet. The ids of that recipe are made of it.
const GATEWAY: &str = "${GATEWAY}";

/// Why the settings do not fit a recipe.
#[derive(Debug, thiserror::Error)]
pub enum RecipeError {
    /// The topics of the recipe name no site that the prefix could replace.
    #[error("this recipe has no topic prefix; leave out --prefix, and edit its bindings")]
    NoPrefix,
    /// The recipe unpacks the bundles of another installation, whose prefix is unknown.
    #[error(
        "this recipe unpacks the bundles of one plant; add --prefix with the prefix that `init` has printed there"
    )]
    PrefixOfSenderMissing,
    /// The recipe depends on a time zone, and none is right for everybody.
    #[error(
        "this recipe needs the time zone in which your days begin; add --zone, as in --zone Europe/Berlin or --zone UTC"
    )]
    ZoneMissing,
    /// The recipe has no time zone.
    #[error("this recipe has no time zone; leave out --zone")]
    NoZone,
    /// There are two URLs, and the recipe has one server.
    #[error("this recipe reads from its destination, so give only one URL")]
    OneServer,
    /// There are two logins, and the recipe has one server.
    #[error("this recipe has one server, so leave out the options that begin with --source")]
    OneLogin,
    /// There is one URL, and the recipe has two servers.
    #[error("this recipe has two servers; add the URL of the destination")]
    DestinationMissing,
}

/// What the topics of `recipe` begin with: the `chosen` prefix, or else one with the `id` of the bridge, which no
/// other installation has (I43). `None` if the topics of the recipe name no site.
///
/// # Errors
/// The recipe takes no prefix, or has no default for it.
pub fn recipe_prefix(
    recipe: &str,
    id: &str,
    chosen: Option<&TopicPrefix>,
) -> Result<Option<TopicPrefix>, RecipeError> {
    match (sample_site(recipe), chosen) {
        (None, None) => Ok(None),
        (None, Some(_)) => Err(RecipeError::NoPrefix),
        (Some(_), Some(chosen)) => Ok(Some(chosen.clone())),
        // A default that takes the bundles of all plants would let each plant publish the topics of the others.
        (Some(_), None) if recipe.contains("unpack: ") => Err(RecipeError::PrefixOfSenderMissing),
        (Some(site), None) => Ok(Some(TopicPrefix::below(first_word(site), id))),
    }
}

/// The text of `recipe` with the identity and the servers in `settings`, and with its [`recipe_prefix`].
///
/// # Errors
/// The recipe has no place for one of the settings, or needs a prefix or a time zone.
pub fn from_recipe(recipe: &str, settings: &FirstSettings<'_>) -> Result<String, RecipeError> {
    let prefix = recipe_prefix(recipe, settings.id, settings.prefix)?;
    let site = sample_site(recipe).zip(prefix.as_ref());
    let mut used = recipe.split("session: ").skip(1).map(first_word);
    let source = used.next();
    let destination = used.next();
    let has_one_server = source == destination;
    check_urls(settings, has_one_server)?;
    let has_login = |server: &ServerAccess| !server.login().is_empty();
    if has_one_server && has_login(&settings.source) && has_login(&settings.destination) {
        return Err(RecipeError::OneLogin);
    }
    match settings.zone {
        None if recipe.contains(SAMPLE_ZONE) => return Err(RecipeError::ZoneMissing),
        Some(_) if !recipe.contains("zone: ") => return Err(RecipeError::NoZone),
        _ => {}
    }
    let mut text = String::new();
    let (mut section, mut session) = ("", "");
    for line in recipe.lines() {
        if line.starts_with(char::is_alphabetic) {
            section = first_word(line);
        }
        if let Some(name) = line
            .strip_prefix("  ")
            .map(first_word)
            .filter(|it| !it.is_empty())
        {
            session = name;
        }
        let mut line = with_own_id(line, settings.id);
        if let Some((sample, prefix)) = site {
            line = line.replace(sample, prefix.levels());
        }
        if let Some(zone) = settings.zone {
            line = with_value(&line, "zone", &yaml::quote(zone));
        }
        if section == "sessions" && !line.trim_start().starts_with('#') {
            if !line.contains("${GATEWAY") {
                line = with_value(&line, "client_id", &format!("{}-{session}", settings.id));
            }
            if Some(session) == source {
                line = with_server(&line, &settings.source);
            }
            if Some(session) == destination {
                line = with_server(&line, &settings.destination);
            }
        } else if line.starts_with("bridge:") && !line.contains("${GATEWAY") {
            line = with_value(&line, "id", settings.id);
        } else if line.starts_with("data_dir:") {
            line = with_value(&line, "data_dir", &yaml::quote(settings.data_dir));
        }
        text += &line;
        text.push('\n');
    }
    let mut end = YamlWriter::default();
    end.empty_line();
    yaml::listeners(&mut end, settings.admin.as_ref());
    Ok(text + &end.finish())
}

/// A recipe takes no URL, or one for each of its servers. The URL of its only server may be repeated.
fn check_urls(settings: &FirstSettings<'_>, has_one_server: bool) -> Result<(), RecipeError> {
    match (&settings.source.url, &settings.destination.url) {
        (Some(_), None) if !has_one_server => Err(RecipeError::DestinationMissing),
        (source, Some(_)) if has_one_server && *source != settings.destination.url => {
            Err(RecipeError::OneServer)
        }
        _ => Ok(()),
    }
}

fn sample_site(recipe: &str) -> Option<&'static str> {
    SAMPLE_SITES.into_iter().find(|site| recipe.contains(site))
}

/// Puts `id` in the place of the id of the sample bridge.
fn with_own_id(line: &str, id: &str) -> String {
    line.replace(SAMPLE_ID, id)
        .replace(GATEWAY, &format!("${{GATEWAY:-{id}}}"))
}

/// Puts the URL and the login of `server` into the line with the `url` of a session.
fn with_server(line: &str, server: &ServerAccess) -> String {
    let Some((before, url, after)) = field(line, "url") else {
        return line.to_owned();
    };
    let url = server.url.as_deref().map_or(url.to_owned(), yaml::quote);
    let login = server.login().into_iter();
    if before.contains('{') {
        let login: Vec<_> = login
            .map(|(name, value)| format!(", {name}: {value}"))
            .collect();
        format!("{before}{url}{}{after}", login.concat())
    } else {
        let login: Vec<_> = login
            .map(|(name, value)| format!("\n    {name}: {value}"))
            .collect();
        format!("{before}{url}{after}{}", login.concat())
    }
}

/// Gives the field `name` this value, if the line has that field.
fn with_value(line: &str, name: &str, value: &str) -> String {
    match field(line, name) {
        Some((before, _, after)) => format!("{before}{value}{after}"),
        None => line.to_owned(),
    }
}

/// The value of the field `name`, between the text before it and the text after it.
fn field<'a>(line: &'a str, name: &str) -> Option<(&'a str, &'a str, &'a str)> {
    let key = format!("{name}: ");
    let (before, rest) = line.split_at_checked(line.find(&key)? + key.len())?;
    let length = match rest.strip_prefix('"') {
        Some(quoted) => quoted.find('"')? + 2,
        None => rest.find([' ', ',']).unwrap_or(rest.len()),
    };
    let (value, after) = rest.split_at_checked(length)?;
    Some((before, value, after))
}

fn first_word(text: &str) -> &str {
    let is_end = |c: char| !c.is_alphanumeric() && c != '-' && c != '_';
    text.split(is_end).next().unwrap_or_default()
}
