//! Makes JSON of Protobuf messages, with the types of a `.proto` file, for the step `decode`.
//!
//! The JSON has the names of the file. A field that is 0, `false` or empty is there too, although Protobuf does
//! not send it. Integers of 64 bits are numbers with all their digits, bytes are Base64, and NaN and infinity are `null`.

use std::collections::HashSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use prost_reflect::prost::DecodeError;
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor, SerializeOptions};
use serde_json::Value;

/// The largest payload. Two of its bytes can become a whole message in memory.
const MAX_BYTES: usize = 256 << 10;
const MAX_JSON_BYTES: usize = 1 << 20;
const FLOAT_WRAPPERS: [&str; 2] = ["google.protobuf.FloatValue", "google.protobuf.DoubleValue"];

/// One message type.
#[derive(Debug)]
pub struct ProtobufType(MessageDescriptor);

/// Why a file gives no message type.
#[derive(Debug, thiserror::Error)]
pub enum InvalidProto {
    /// The file or an import is missing, or has an error.
    #[error("{0:?}")]
    File(protox::Error),
    /// The type has such a field. Each one is decoded anew, so their depth would have no limit.
    #[error(
        "`google.protobuf.Any` is not supported; declare the field as `bytes` in a copy of the file"
    )]
    Any,
    /// The file has no type.
    #[error("the file declares no message")]
    Empty,
    /// The name is wrong, or is missing and the file has several types. These are the types of the file.
    #[error("name one of the message types of the file: {}", .0.join(", "))]
    Name(Vec<String>),
}

/// Why a payload gives no JSON.
#[derive(Debug, thiserror::Error)]
pub enum ProtobufError {
    /// It has more than 256 KiB.
    #[error("the payload has {0} bytes, and Protobuf may have at most 256 KiB")]
    TooLarge(usize),
    /// It is not a message of the type.
    #[error(transparent)]
    Invalid(#[from] DecodeError),
    /// It has fields, but the type has none of them. Almost any bytes are a valid message of this kind.
    #[error("the payload has no field of this message type")]
    OtherType,
    /// The JSON has more than 1 MiB, or a value such as a time is out of range.
    #[error("the message has no form in JSON: {0}")]
    NotJson(#[from] serde_json::Error),
}

struct LimitedBuffer(Vec<u8>);

impl ProtobufType {
    /// Compiles `file`, and takes the type `name` of it. Its imports begin at its folder or at one above it.
    ///
    /// # Errors
    /// See [`InvalidProto`].
    pub fn compile(file: &Path, name: Option<&str>) -> Result<Self, InvalidProto> {
        let (own, pool) = compile_file(file).map_err(InvalidProto::File)?;
        let types: Vec<_> = pool
            .all_messages()
            .filter(|it| own == Path::new(it.parent_file().name()) && !it.is_map_entry())
            .collect();
        let mut fitting = types
            .iter()
            .filter(|it| name.is_none_or(|name| [it.name(), it.full_name()].contains(&name)));
        match (fitting.next(), fitting.next()) {
            (Some(only), None) if has_any(only) => Err(InvalidProto::Any),
            (Some(only), None) => Ok(Self(only.clone())),
            _ if types.is_empty() => Err(InvalidProto::Empty),
            _ => Err(InvalidProto::Name(
                types.iter().map(|it| it.full_name().to_owned()).collect(),
            )),
        }
    }

    /// The compiled file with its imports. It changes if one of them does.
    pub fn descriptors(&self) -> Vec<u8> {
        self.0.parent_pool().encode_to_vec()
    }

    /// The JSON for one message.
    ///
    /// # Errors
    /// See [`ProtobufError`].
    pub fn to_json(&self, payload: &[u8]) -> Result<Vec<u8>, ProtobufError> {
        if payload.len() > MAX_BYTES {
            return Err(ProtobufError::TooLarge(payload.len()));
        }
        let message = DynamicMessage::decode(self.0.clone(), payload)?;
        if message.unknown_fields().next().is_some() && message.fields().next().is_none() {
            return Err(ProtobufError::OtherType);
        }
        let options = SerializeOptions::new()
            .skip_default_fields(false)
            .stringify_64_bit_integers(false)
            .use_proto_field_name(true);
        let mut json = serde_json::Serializer::new(LimitedBuffer(Vec::new()));
        message.serialize_with_options(&mut json, &options)?;
        let json = json.into_inner().0;
        // The library writes these numbers as strings.
        if !str::from_utf8(&json)
            .is_ok_and(|it| it.contains("\"NaN\"") || it.contains("Infinity\""))
        {
            return Ok(json);
        }
        let mut value = serde_json::from_slice(&json)?;
        clear_non_finite(&mut value, &Kind::Message(self.0.clone()));
        Ok(serde_json::to_vec(&value)?)
    }
}

/// Compiles `file` as `protoc --proto_path=ROOT` does, with the nearest root that has all its imports. Returns the path
/// of the file below that root.
fn compile_file(file: &Path) -> Result<(PathBuf, DescriptorPool), protox::Error> {
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let compile = |root: &Path| {
        let own = absolute.strip_prefix(root).unwrap_or(&absolute);
        let mut compiler = protox::Compiler::new([root])?;
        compiler.open_file(own)?;
        Ok::<_, protox::Error>((own.to_owned(), compiler.descriptor_pool()))
    };
    let mut roots = absolute.ancestors().skip(1);
    let mut result = compile(roots.next().unwrap_or(Path::new(".")));
    for root in roots {
        let Some(missing) = result.as_ref().err().filter(|it| it.is_file_not_found()) else {
            break;
        };
        // Only a root that has the missing import can give a better result.
        if has_import(root, missing) {
            result = compile(root);
        }
    }
    result
}

/// Whether `root` has the file that `missing` is about. Its text is `import 'NAME' not found`.
fn has_import(root: &Path, missing: &protox::Error) -> bool {
    let text = missing.to_string();
    (text.split('\'').nth(1)).is_some_and(|name| root.join(name).is_file())
}

fn has_any(message: &MessageDescriptor) -> bool {
    let (mut waiting, mut known) = (vec![message.clone()], HashSet::new());
    while let Some(message) = waiting.pop() {
        if known.insert(message.full_name().to_owned()) {
            let kinds = message
                .fields()
                .map(|it| it.kind())
                .chain(message.extensions().map(|it| it.kind()));
            waiting.extend(kinds.filter_map(|kind| kind.as_message().cloned()));
        }
    }
    known.contains("google.protobuf.Any")
}

impl Write for LimitedBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > MAX_JSON_BYTES {
            return Err(io::Error::other("it would be larger than 1 MiB"));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Puts `null` in the place of each float of `value` that is written as a string.
fn clear_non_finite(value: &mut Value, kind: &Kind) {
    match (&mut *value, kind) {
        (Value::Array(items), _) => items.iter_mut().for_each(|it| clear_non_finite(it, kind)),
        (Value::String(_), Kind::Float | Kind::Double) => *value = Value::Null,
        (Value::String(_), Kind::Message(wrapper))
            if FLOAT_WRAPPERS.contains(&wrapper.full_name()) =>
        {
            *value = Value::Null;
        }
        (Value::Object(fields), Kind::Message(message)) => {
            for (name, value) in fields {
                let field = if message.is_map_entry() {
                    Some(message.map_entry_value_field())
                } else {
                    message.get_field_by_name(name)
                };
                if let Some(field) = field {
                    clear_non_finite(value, &field.kind());
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compile(text: &str, name: Option<&str>) -> Result<ProtobufType, String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("meter.proto");
        std::fs::write(
            &file,
            format!("syntax = \"proto3\"; package plant;\n{text}"),
        )
        .unwrap();
        ProtobufType::compile(&file, name).map_err(|error| error.to_string())
    }

    #[test]
    fn zero_values_negative_numbers_and_64_bits_are_kept() {
        let fields = "int32 low_limit = 1; sint64 delta = 2; uint64 total = 3; bool on = 4; optional float t = 5; google.protobuf.Timestamp at = 6;";
        let reading = compile(
            &format!("import \"google/protobuf/timestamp.proto\"; message Reading {{ {fields} }}"),
            None,
        )
        .unwrap();
        let json = |payload| String::from_utf8(reading.to_json(payload).unwrap()).unwrap();
        assert_eq!(
            json(b""),
            r#"{"low_limit":0,"delta":0,"total":0,"on":false}"#
        );
        assert_eq!(
            json(b"\x08\xd8\xff\xff\xff\xff\xff\xff\xff\xff\x01\x10\x03\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x2d\x66\x66\xaa\x41\x32\x02\x08\x01"),
            r#"{"low_limit":-40,"delta":-2,"total":18446744073709551615,"on":false,"t":21.3,"at":"1970-01-01T00:00:01Z"}"#
        );
        assert!(matches!(
            reading.to_json(b"\x78\x01"),
            Err(ProtobufError::OtherType)
        ));
        assert!(matches!(
            reading.to_json(br#"{"t":1}"#),
            Err(ProtobufError::Invalid(_))
        ));
    }

    #[test]
    fn nan_and_infinity_are_null_but_such_a_text_stays() {
        let fields = "float a = 1; repeated float b = 2; string c = 3; map<string, float> d = 4;";
        let reading = compile(&format!("message Reading {{ {fields} }}"), None).unwrap();
        let payload =
            b"\x0d\0\0\xc0\x7f\x15\0\0\x80\xff\x1a\x03NaN\x22\x08\x0a\x01k\x15\0\0\x80\x7f";
        let json = String::from_utf8(reading.to_json(payload).unwrap()).unwrap();
        assert_eq!(json, r#"{"a":null,"b":[null],"c":"NaN","d":{"k":null}}"#);
    }

    #[test]
    fn imports_may_begin_at_the_root_of_the_package_as_for_protoc() {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, format!("syntax = \"proto3\"; {text}")).unwrap();
            path
        };
        write(
            "acme/units/unit.proto",
            "package acme.units; message Unit { string name = 1; }",
        );
        let text = "package acme.plant.v1; import \"acme/units/unit.proto\"; message Reading { acme.units.Unit unit = 1; }";
        let reading = ProtobufType::compile(&write("acme/plant/v1/reading.proto", text), None);
        let json = reading.unwrap().to_json(b"\x0a\x03\x0a\x01K").unwrap();
        assert_eq!(json, br#"{"unit":{"name":"K"}}"#);
        let text = "import \"acme/units/unit.proto\"; import \"acme/gone.proto\";";
        let error = ProtobufType::compile(&write("acme/plant/v1/other.proto", text), None);
        let error = error.unwrap_err().to_string();
        assert!(
            error.contains("import 'acme/gone.proto' not found"),
            "{error}"
        );
    }

    #[test]
    fn i34_a_small_payload_cannot_become_a_huge_one() {
        let tree = compile(
            "message Tree { repeated Tree children_with_a_long_name = 1; }",
            Some("Tree"),
        )
        .unwrap();
        let error = tree.to_json(&b"\x0a\x00".repeat(100_000)).unwrap_err();
        assert!(error.to_string().contains("larger than 1 MiB"), "{error}");
    }

    #[test]
    fn i25_a_type_whose_depth_would_have_no_limit_is_refused() {
        let text = "import \"google/protobuf/any.proto\"; message A { B b = 1; } message B { google.protobuf.Any any = 1; } message C {}";
        assert!(
            compile(text, Some("A"))
                .unwrap_err()
                .contains("not supported")
        );
        compile(text, Some("C")).unwrap();
    }

    #[test]
    fn an_error_names_the_line_or_the_types() {
        assert!(
            compile("message A { wrong }", None)
                .unwrap_err()
                .contains("meter.proto:2:")
        );
        let error = compile("message A {} message B {}", None).unwrap_err();
        assert!(error.ends_with("plant.A, plant.B"), "{error}");
    }
}
