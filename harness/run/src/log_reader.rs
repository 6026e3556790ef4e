//! Reads what a node has added to one log since the last read, also across a rotation.

use std::path::Path;

use analysis::health::Gap;
use control::{Command, Container, Remote, RemoteExt as _, WHOLE_LOG};
use store::recorded::logs::LOG_BYTES;

/// The most bytes that one command reads.
const PART: u64 = 8 << 20;
/// The number of bytes that may wait to be read. Older ones are given up.
const BACKLOG: u64 = 96 << 20;
/// The number of bytes by which a file is recognized.
const OVERLAP: usize = 1024;
/// The number of rotated files, from the newest on, among which the earlier log is looked for.
const ROTATED: usize = 16;

/// Prints `$3` bytes of the file `$1`, from the position `$2` on.
const READ: &str = r#"tail -c "+$2" -- "$1" | head -c "$3""#;

/// How far a log has been read.
#[derive(Debug, Clone, Default)]
pub(super) struct Position {
    /// The offset of the next line.
    next: u64,
    /// The last bytes before that offset. A file that lacks them there is another one.
    overlap: Vec<u8>,
    /// The offset up to which bytes were seen, which includes an incomplete line.
    seen: u64,
    /// The size at the last look.
    size: u64,
    freed: u64,
}

impl Position {
    /// Returns whether the last look has left bytes unread.
    pub(super) fn is_behind(&self) -> bool {
        self.seen < self.size
    }

    /// Returns whether all of a file with this size has been taken.
    pub(super) fn is_at(&self, size: u64) -> bool {
        self.next == size
    }

    /// Returns whether all of a file with this size has been seen. Its last line may be incomplete.
    pub(super) fn has_seen(&self, size: u64) -> bool {
        self.seen >= size
    }

    fn advance(&mut self, text: &[u8]) {
        self.next += text.len() as u64;
        self.overlap
            .extend(&text[text.len().saturating_sub(OVERLAP)..]);
        self.overlap
            .drain(..self.overlap.len().saturating_sub(OVERLAP));
    }
}

/// The receiver of what is read.
pub(super) trait Lines {
    /// Takes the next lines. They have an offset if they come from the file that has the log's name now.
    fn take(&mut self, text: &[u8], offset: Option<u64>);
    /// Learns that the log begins anew.
    fn rotated(&mut self);
    /// Learns that a part of the log is lost.
    fn gap(&mut self, gap: Gap);
}

/// One log of a node.
pub(super) struct LogReader<'a> {
    pub(super) remote: &'a dyn Remote,
    pub(super) path: &'a str,
    /// Whether it takes root to read it.
    pub(super) root: bool,
    /// Whether it belongs to the run, so that the space of what was read may be freed.
    pub(super) is_ours: bool,
    pub(super) position: &'a mut Position,
    pub(super) lines: &'a mut dyn Lines,
}

impl LogReader<'_> {
    fn command(&self, command: Command) -> Command {
        Command {
            root: self.root,
            ..command.idempotent()
        }
    }

    /// Returns at most `most` bytes that follow a position in a file, or `None` if the position is one of another file.
    fn read(
        &self,
        file: &str,
        at: &Position,
        most: u64,
    ) -> Result<Option<Vec<u8>>, control::Error> {
        let overlap = at.overlap.len() as u64;
        let words = [
            file.to_owned(),
            (at.next - overlap + 1).to_string(),
            (overlap + most).to_string(),
        ];
        let read = self.command(Command::script(READ, words));
        let mut said = self.remote.exec(&read)?;
        // The status of `tail` is lost in the pipe.
        if (said.stdout.len() as u64) < overlap + most && !said.stderr.is_empty() {
            said.status = said.status.max(1);
        }
        let text = self.remote.succeeded(&read, said)?.stdout;
        Ok(text.strip_prefix(&at.overlap[..]).map(<[u8]>::to_vec))
    }

    /// Reads the next part of a file that has this size now, or all of it if this `is_last` look.
    pub(super) fn follow(&mut self, size: u64, is_last: bool) {
        match self.read_on(size, is_last) {
            Err(e) if is_last => self.lines.gap(Gap::Unreadable(e.to_string())),
            // The node may have no power. The next look tries again.
            _ => {}
        }
    }

    fn read_on(&mut self, size: u64, is_last: bool) -> Result<(), control::Error> {
        if size < self.position.size {
            self.rotate()?;
        }
        loop {
            if size == self.position.seen && (size == 0 || !is_last) {
                return Ok(());
            }
            let left = size - self.position.next;
            let Some(text) = self.read(self.path, self.position, left.min(PART))? else {
                self.rotate()?;
                continue;
            };
            self.position.size = size;
            let lines = text.iter().rposition(|it| *it == b'\n').map(|it| it + 1);
            let is_end = left <= PART || text.is_empty();
            let whole = match lines {
                _ if is_last && is_end => text.len(),
                Some(lines) => lines,
                None if is_end => 0,
                None => text.len(),
            };
            self.position.seen = self.position.next + text.len() as u64;
            self.lines.take(&text[..whole], Some(self.position.next));
            self.position.advance(&text[..whole]);
            if size - self.position.next > BACKLOG {
                self.lines.gap(Gap::Backlog);
                (self.position.next, self.position.seen) = (size - BACKLOG, size - BACKLOG);
                self.position.overlap.clear();
            }
            self.free();
            if is_end || !is_last {
                return Ok(());
            }
        }
    }

    /// Reads the rest of the earlier log under its new name, and the files that were rotated after it. Then begins the log anew.
    fn rotate(&mut self) -> Result<(), control::Error> {
        let files = self.rotated_files()?;
        let is_it = |file: &String| matches!(self.read(file, self.position, 0), Ok(Some(_)));
        let earlier = (!self.position.overlap.is_empty()).then(|| files.iter().position(is_it));
        match earlier.flatten() {
            Some(earlier) => {
                let mut at = self.position.clone();
                for file in files[..=earlier].iter().rev() {
                    while let Some(text) = self.read(file, &at, PART)?.filter(|it| !it.is_empty()) {
                        let lines = text.iter().rposition(|it| *it == b'\n');
                        let text = &text[..lines.map_or(text.len(), |it| it + 1)];
                        self.lines.take(text, None);
                        at.advance(text);
                    }
                    at = Position::default();
                }
            }
            None if self.position.is_behind() => self.lines.gap(Gap::Rotated),
            None => {}
        }
        *self.position = Position::default();
        self.lines.rotated();
        Ok(())
    }

    /// Returns the files into which the log may have been rotated, the newest first.
    fn rotated_files(&self) -> Result<Vec<String>, control::Error> {
        let log = Path::new(self.path);
        let folder = log.parent().unwrap_or(log);
        let list = Command::new(["ls", "-t", "--", &folder.join(".").to_string_lossy()]);
        // A fault may have removed the folder.
        let names = self.remote.exec(&self.command(list))?.text();
        let rotated = names.lines().filter(|name| is_rotation_of(log, name));
        Ok(rotated
            .take(ROTATED)
            .map(|name| folder.join(name).to_string_lossy().into_owned())
            .collect())
    }

    /// Frees the space of what was read and will not be kept. The file keeps its size, so the server notices nothing.
    fn free(&mut self) {
        let at = &*self.position;
        let until = (at.next - at.overlap.len() as u64).min(at.size.saturating_sub(LOG_BYTES));
        if self.is_ours && until >= at.freed + PART {
            // BusyBox and some filesystems cannot do this. The log then keeps all its space.
            let free = Command::new(["fallocate", "-p", "-l", &until.to_string(), "--", self.path]);
            let _ = self.remote.run(&self.command(free));
            self.position.freed = until;
        }
    }

    /// Reads the rest of a log whose size is not known: one that is made anew at each request, as that of a container, or one that is gone.
    pub(super) fn fetch(&mut self) {
        let Err(error) = self.download() else { return };
        let is_gone = self.command(Command::new(["test", "!", "-e", self.path]));
        match self.path != Container::LOG && self.remote.run(&is_gone).is_ok() {
            true => self.follow(0, true),
            false => self.lines.gap(Gap::Unreadable(error.to_string())),
        }
    }

    fn download(&mut self) -> Result<(), Box<dyn std::error::Error>> {
        let copy = tempfile::NamedTempFile::new()?;
        let size = self.remote.download(self.path, copy.path(), WHOLE_LOG)?;
        let text = std::fs::read(copy.path())?;
        let known = text.get(..self.position.next as usize);
        if !known.is_some_and(|it| it.ends_with(&self.position.overlap)) {
            *self.position = Position::default();
        }
        let text = &text[self.position.next as usize..];
        self.lines.take(text, Some(self.position.next));
        self.position.advance(text);
        (self.position.seen, self.position.size) = (self.position.next, self.position.next);
        if size >= WHOLE_LOG {
            self.lines.gap(Gap::TooLarge);
        }
        Ok(())
    }
}

/// Returns whether a name is that of the log with a number, a date or `old` in it, as `db.log.1` and `db-2027-01-05.log` are for `db.log`.
fn is_rotation_of(log: &Path, name: &str) -> bool {
    let words = |name: &str| {
        let words = name.split(|it: char| !it.is_alphabetic());
        Vec::from_iter(
            words
                .filter(|it| !["", "old", "T", "Z"].contains(it))
                .map(str::to_owned),
        )
    };
    let [own, stem] =
        [log.file_name(), log.file_stem()].map(|it| it.unwrap_or_default().to_string_lossy());
    let rest = name
        .strip_prefix(&*stem)
        .filter(|it| it.starts_with(['.', '-', '_']));
    name != own && rest.is_some() && words(name) == words(&own)
}

#[cfg(test)]
mod tests;
