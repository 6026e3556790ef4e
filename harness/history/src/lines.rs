//! Writes the events of a history in any format, with one line for each event. An event is the beginning or the end of a call.

use std::io::{self, Write};

use crate::{Codec, Event, Moment, Nodes, OpenCalls, Process};

/// The output, and the calls that have not ended yet.
#[derive(Debug)]
pub(crate) struct Lines<O: Codec, W> {
    out: W,
    nodes: Nodes,
    open: OpenCalls<Process, O::Call>,
    line: Vec<u8>,
}

impl<O: Codec, W: Write> Lines<O, W> {
    pub(crate) fn new(out: W, nodes: Nodes) -> Self {
        Self {
            out,
            nodes,
            open: OpenCalls::default(),
            line: Vec::with_capacity(256),
        }
    }

    /// Writes one event. `render` formats the line. `render` gets the call as well as the event, because some formats repeat the
    /// call in the line for the call's end. The whole line is written in one step. If the event ends a call whose beginning was
    /// never written, returns an error of the kind `InvalidInput`.
    pub(crate) fn write(
        &mut self,
        event: &Event<O>,
        render: impl FnOnce(&mut Vec<u8>, &Event<O>, &O::Call, &Nodes) -> io::Result<()>,
    ) -> io::Result<()> {
        self.line.clear();
        let process = event.process;
        match &event.moment {
            Moment::Invoke(call) => {
                render(&mut self.line, event, call, &self.nodes)?;
                self.open.insert(process, call.clone());
            }
            Moment::Complete(_) => {
                let call = self.open.remove(&process).ok_or_else(|| orphan(process))?;
                render(&mut self.line, event, &call, &self.nodes)?;
            }
        }
        self.out.write_all(&self.line)
    }

    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    pub(crate) fn get_mut(&mut self) -> &mut W {
        &mut self.out
    }

    pub(crate) fn into_inner(self) -> W {
        self.out
    }
}

fn orphan(Process(number): Process) -> io::Error {
    let message = format!("process {number} completes an operation that it never invoked");
    io::Error::new(io::ErrorKind::InvalidInput, message)
}
