//! `pg_advisory_lock` and its kin (<https://www.postgresql.org/docs/15/functions-admin.html#FUNCTIONS-ADVISORY-LOCKS>).
//! Those that wait do so without a thread, and end with the statement.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, StringViewArray};
use arrow::datatypes::{DataType, FieldRef, Int32Type, Int64Type};
use datafusion::common::{Result, exec_err};
use datafusion::logical_expr::async_udf::{AsyncScalarUDF, AsyncScalarUDFImpl};
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, TypeSignature, Volatility,
};
use sightline_context::advisory::{Key, LockScope, Request, mode};
use sightline_context::answer::Notice;
use sightline_context::catalog::rows::void_field;
use sightline_context::query::{QueryContext, acquire_lock};
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_types::error::SqlState;
use sightline_types::sql_type::SqlType;

/// The names of the functions.
pub(crate) const NAMES: [&str; 11] = [
    "pg_advisory_lock",
    "pg_advisory_lock_shared",
    "pg_advisory_unlock",
    "pg_advisory_unlock_all",
    "pg_advisory_unlock_shared",
    "pg_advisory_xact_lock",
    "pg_advisory_xact_lock_shared",
    "pg_try_advisory_lock",
    "pg_try_advisory_lock_shared",
    "pg_try_advisory_xact_lock",
    "pg_try_advisory_xact_lock_shared",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Deed {
    Lock,
    TryLock,
    Unlock,
    UnlockAll,
}

/// The type of an argument of these, if the function is one: a number of 64 bits alone, or two of 32.
pub(crate) fn argument(name: &str, arguments: usize) -> Option<SqlType> {
    NAMES.contains(&name).then_some(if arguments == 1 { SqlType::BigInt } else { SqlType::Integer })
}

/// The function of this name, if it is one of these.
pub(crate) fn function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let name = NAMES.into_iter().find(|n| *n == name)?;
    let deed = match name {
        "pg_advisory_unlock_all" => Deed::UnlockAll,
        _ if name.contains("unlock") => Deed::Unlock,
        _ if name.contains("try") => Deed::TryLock,
        _ => Deed::Lock,
    };
    let signature = match deed {
        Deed::UnlockAll => Signature::nullary(Volatility::Volatile),
        _ => {
            let forms = [vec![DataType::Int64], vec![DataType::Int32, DataType::Int32]];
            Signature::one_of(forms.map(TypeSignature::Exact).into(), Volatility::Volatile)
        }
    };
    let function = AdvisoryLock { name, deed, ctx: ctx.clone(), signature };
    Some(Arc::new(match deed {
        Deed::Lock => AsyncScalarUDF::new(Arc::new(function)).into_scalar_udf(),
        _ => ScalarUDF::new_from_impl(function),
    }))
}

struct AdvisoryLock {
    name: &'static str,
    deed: Deed,
    ctx: Arc<QueryContext>,
    signature: Signature,
}

impl AdvisoryLock {
    /// What each row asks for; nothing if a number is NULL.
    fn requests(&self, args: &ScalarFunctionArgs) -> Result<Vec<Option<Request>>> {
        let arrays = args.args.iter().map(|a| a.to_array(args.number_rows)).collect::<Result<Vec<_>>>()?;
        let key = |row: usize| {
            if arrays.iter().any(|a| a.is_null(row)) {
                return None;
            }
            let small = |a: &ArrayRef| a.as_primitive::<Int32Type>().value(row);
            match arrays.as_slice() {
                [one] => Some(Key::One(one.as_primitive::<Int64Type>().value(row))),
                [one, two] => Some(Key::Two(small(one), small(two))),
                _ => None,
            }
        };
        let (pid, tenant, shared) = (self.ctx.pid, self.ctx.identity.tenant, self.name.ends_with("_shared"));
        let lasts = if self.name.contains("xact") { LockScope::Transaction } else { LockScope::Session };
        let request = |key| Request { pid, tenant, key, shared, lasts };
        Ok((0..args.number_rows).map(|row| key(row).map(request)).collect())
    }

    /// Does what needs no waiting.
    fn answer(&self, request: &Request) -> sightline_types::error::Result<bool> {
        let locks = &self.ctx.database.advisory;
        if self.deed == Deed::TryLock {
            self.ctx.limits.require_home(self.name)?;
            let taken = locks.try_lock(*request)?;
            return self.still_there().map(|()| taken);
        }
        let released = locks.unlock(request);
        if !released {
            let text = format!("you don't own a lock of type {}", mode(request.shared));
            self.ctx.limits.push_notice(Notice::warning(SqlState::new("01000"), text));
        }
        Ok(released)
    }

    /// A session that has ended takes no more locks: nobody would release them.
    fn still_there(&self) -> sightline_types::error::Result<()> {
        if !self.ctx.database.has_session(self.ctx.pid) {
            self.ctx.database.advisory.leave(self.ctx.pid);
        }
        self.ctx.limits.check()
    }
}

impl std::fmt::Debug for AdvisoryLock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for AdvisoryLock {
    fn eq(&self, other: &AdvisoryLock) -> bool {
        self.name == other.name
    }
}

impl Eq for AdvisoryLock {}

impl Hash for AdvisoryLock {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for AdvisoryLock {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(if matches!(self.deed, Deed::Lock | Deed::UnlockAll) { DataType::Utf8View } else { DataType::Boolean })
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs) -> Result<FieldRef> {
        Ok(match self.deed {
            Deed::Lock | Deed::UnlockAll => void_field(self.name),
            Deed::TryLock | Deed::Unlock => SqlType::Boolean.field_ref(self.name),
        })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        if self.deed == Deed::Lock {
            return exec_err!("a lock is waited for");
        }
        if self.deed == Deed::UnlockAll {
            self.ctx.database.advisory.unlock_all(self.ctx.pid);
            return Ok(ColumnarValue::Array(Arc::new(StringViewArray::from(vec![""; args.number_rows]))));
        }
        let requests = self.requests(&args)?;
        let answers = requests.iter().map(|r| r.as_ref().map(|r| self.answer(r)).transpose());
        let answers = answers.collect::<Result<BooleanArray, _>>().map_err(to_datafusion)?;
        Ok(ColumnarValue::Array(Arc::new(answers)))
    }
}

#[async_impl]
impl AsyncScalarUDFImpl for AdvisoryLock {
    async fn invoke_async_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let requests = self.requests(&args)?;
        self.ctx.limits.require_home(self.name).map_err(to_datafusion)?;
        let (database, timeout) = (&self.ctx.database, self.ctx.settings.lock_timeout());
        for request in requests.iter().flatten() {
            let locked = acquire_lock(database, &self.ctx.limits, *request, timeout).await;
            locked.and_then(|()| self.still_there()).map_err(to_datafusion)?;
        }
        let locked = requests.iter().map(|r| r.map(|_| ""));
        Ok(ColumnarValue::Array(Arc::new(locked.collect::<StringViewArray>())))
    }
}
