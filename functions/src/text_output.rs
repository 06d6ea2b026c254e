//! Collects the texts that a function makes of a batch. A row with a NULL among its arguments is NULL.
//!
//! Each method fails with 53200 if the batch grows beyond what there is memory for.

use std::sync::Arc;

use arrow::array::{ArrayRef, StringViewBuilder};
use datafusion_common::Result;

use crate::interrupt::check_row;
use crate::udf::{Call, check_batch};

impl Call {
    /// For a function that allocates each result.
    pub(crate) fn map_text(&self, f: impl FnMut(usize) -> Result<Option<String>>) -> Result<ArrayRef> {
        self.map_str(f)
    }

    /// For a function whose results may be slices of its arguments.
    pub(crate) fn map_str<T: AsRef<str>>(&self, mut f: impl FnMut(usize) -> Result<Option<T>>) -> Result<ArrayRef> {
        let mut output = TextOutput::new(self.rows);
        for row in 0..self.rows {
            check_row(row)?;
            let text = if self.has_null(row) { None } else { f(row)? };
            output.push(text.as_ref().map(T::as_ref))?;
        }
        Ok(output.finish())
    }

    /// For a function that writes each result into an empty buffer.
    pub(crate) fn write_text(&self, mut f: impl FnMut(usize, &mut String) -> Result<()>) -> Result<ArrayRef> {
        let (mut output, mut buffer) = (TextOutput::new(self.rows), String::new());
        for row in 0..self.rows {
            check_row(row)?;
            if self.has_null(row) {
                output.push(None)?;
                continue;
            }
            buffer.clear();
            f(row, &mut buffer)?;
            output.push(Some(&buffer))?;
        }
        Ok(output.finish())
    }
}

pub(crate) struct TextOutput {
    builder: StringViewBuilder,
    bytes: usize,
}

impl TextOutput {
    pub(crate) fn new(rows: usize) -> TextOutput {
        TextOutput { builder: StringViewBuilder::with_capacity(rows), bytes: 0 }
    }

    #[inline]
    pub(crate) fn push(&mut self, text: Option<&str>) -> Result<()> {
        self.bytes += text.map_or(0, str::len);
        check_batch(self.bytes)?;
        self.builder.append_option(text);
        Ok(())
    }

    pub(crate) fn finish(mut self) -> ArrayRef {
        Arc::new(self.builder.finish())
    }
}
