//! Creates files with the names 0, 1, 2 and so on. A client writes its file under a temporary name, and then renames it to the
//! first free number. HDFS refuses the rename if another client has already taken the number, so each number is used only once.
//! Delta Lake commits to its tables in the same way.

use kit::CallError;

use crate::{
    HdfsClient,
    errors::{before_change, of_change},
    web::{EXISTS, is_thrown},
};

impl HdfsClient {
    /// Writes `text` to a new file in `folder`. The name of the file is the next free number. Returns that number.
    pub(crate) async fn append(&mut self, folder: &str, text: String) -> Result<i64, CallError> {
        let mut number = match self.free.get(folder) {
            Some(number) => *number,
            None => {
                let made = self.ensure(folder).await;
                made.map_err(|e| before_change(&e))?;
                // The files have the names 0, 1, 2 and so on without gaps, so the count of files is the first free name. Another
                // client may still take this name first.
                let names = self.web.names(folder).await;
                names.map_err(|e| before_change(&e))?.len() as i64
            }
        };
        let new = self.write_new(text).await;
        let new = new.map_err(|e| before_change(&e))?;
        loop {
            let path = format!("{folder}/{number}");
            let renamed = self.web.rename(&new, &path, false).await;
            if !matches!(&renamed, Err(error) if is_thrown(error, EXISTS)) {
                renamed.map_err(|e| of_change(&e))?;
                self.free.insert(folder.to_owned(), number + 1);
                return Ok(number);
            }
            number += 1;
        }
    }
}
