//! Tables of PostgreSQL as destinations: each message becomes one row. For the design see
//! `docs/dev/design-transports.md#postgresql`.
//!
//! A value is always a parameter of the statement, and the database converts it to the type of its
//! column. The bridge never creates or changes a table.
//!
//! | to find | look at |
//! |---|---|
//! | the fields of a session and of a binding | `provider`, `binding` |
//! | the SQL for a binding's rows | `row` |
//! | whether a table fits, and its `INSERT` | `table` |
//! | what an error of the database means | `answer` |
//! | sending a batch | `sender`, `pool` |

mod answer;
mod binding;
mod cell;
mod pool;
mod provider;
mod row;
mod sender;
mod table;

pub use self::provider::PostgresTransport;
