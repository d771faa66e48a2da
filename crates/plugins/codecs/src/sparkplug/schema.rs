//! The Protobuf messages of Sparkplug 3.0 §6.4.1, without the fields that are not read.
//!
//! Lists of messages stay bytes until each one is needed: decoded at once, two bytes would take two hundred.

use prost::bytes::Bytes;
use prost::{Message, Oneof};

#[derive(Message)]
pub(crate) struct SparkplugPayload {
    #[prost(uint64, optional, tag = "1")]
    pub(crate) timestamp: Option<u64>,
    /// Each is a [`SparkplugMetric`].
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) metrics: Vec<Bytes>,
    #[prost(uint64, optional, tag = "3")]
    pub(crate) seq: Option<u64>,
    #[prost(string, optional, tag = "4")]
    pub(crate) uuid: Option<String>,
    #[prost(bytes = "bytes", optional, tag = "5")]
    pub(crate) body: Option<Bytes>,
}

#[derive(Message)]
pub(crate) struct SparkplugMetric {
    #[prost(string, optional, tag = "1")]
    pub(crate) name: Option<String>,
    #[prost(uint64, optional, tag = "2")]
    pub(crate) alias: Option<u64>,
    #[prost(uint64, optional, tag = "3")]
    pub(crate) timestamp: Option<u64>,
    #[prost(uint32, optional, tag = "4")]
    pub(crate) datatype: Option<u32>,
    #[prost(bool, tag = "5")]
    pub(crate) is_historical: bool,
    #[prost(bool, tag = "7")]
    pub(crate) is_null: bool,
    #[prost(message, optional, tag = "9")]
    pub(crate) properties: Option<PropertySet>,
    #[prost(oneof = "MetricValue", tags = "10, 11, 12, 13, 14, 15, 16, 17, 18")]
    pub(crate) value: Option<MetricValue>,
}

#[derive(Oneof)]
pub(crate) enum MetricValue {
    #[prost(uint32, tag = "10")]
    Int(u32),
    #[prost(uint64, tag = "11")]
    Long(u64),
    #[prost(float, tag = "12")]
    Float(f32),
    #[prost(double, tag = "13")]
    Double(f64),
    #[prost(bool, tag = "14")]
    Boolean(bool),
    #[prost(string, tag = "15")]
    Text(String),
    #[prost(bytes = "bytes", tag = "16")]
    Bytes(Bytes),
    #[prost(message, tag = "17")]
    DataSet(DataSet),
    #[prost(message, tag = "18")]
    Template(TemplateInstance),
}

#[derive(Message)]
pub(crate) struct DataSet {
    #[prost(string, repeated, tag = "2")]
    pub(crate) columns: Vec<String>,
    #[prost(uint32, repeated, packed = "false", tag = "3")]
    pub(crate) types: Vec<u32>,
    /// Each is a [`DataSetRow`].
    #[prost(bytes = "bytes", repeated, tag = "4")]
    pub(crate) rows: Vec<Bytes>,
}

#[derive(Message)]
pub(crate) struct DataSetRow {
    /// Each is a [`DataSetValue`].
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub(crate) elements: Vec<Bytes>,
}

#[derive(Message)]
pub(crate) struct TemplateInstance {
    /// Each is a [`SparkplugMetric`].
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) metrics: Vec<Bytes>,
    #[prost(bool, tag = "5")]
    pub(crate) is_definition: bool,
}

#[derive(Message)]
pub(crate) struct PropertySet {
    #[prost(string, repeated, tag = "1")]
    pub(crate) keys: Vec<String>,
    /// Each is a [`PropertyValue`].
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) values: Vec<Bytes>,
}

/// Defines a message with the scalar values of a [`MetricValue`] under other tags.
macro_rules! scalar_message {
    ($name:ident, $int:literal $long:literal $float:literal $double:literal $boolean:literal $text:literal $(, $($more:tt)+)?) => {
        #[derive(Message)]
        pub(crate) struct $name {
            #[prost(uint32, optional, tag = $int)]
            int: Option<u32>,
            #[prost(uint64, optional, tag = $long)]
            long: Option<u64>,
            #[prost(float, optional, tag = $float)]
            float: Option<f32>,
            #[prost(double, optional, tag = $double)]
            double: Option<f64>,
            #[prost(bool, optional, tag = $boolean)]
            boolean: Option<bool>,
            #[prost(string, optional, tag = $text)]
            text: Option<String>,
            $($($more)+)?
        }

        impl $name {
            pub(crate) fn into_value(self) -> Option<MetricValue> {
                (self.int.map(MetricValue::Int))
                    .or(self.long.map(MetricValue::Long))
                    .or(self.float.map(MetricValue::Float))
                    .or(self.double.map(MetricValue::Double))
                    .or(self.boolean.map(MetricValue::Boolean))
                    .or(self.text.map(MetricValue::Text))
            }
        }
    };
}

scalar_message!(DataSetValue, "1" "2" "3" "4" "5" "6");
scalar_message!(PropertyValue, "3" "4" "5" "6" "7" "8", #[prost(uint32, tag = "1")] pub(crate) datatype: u32,);
