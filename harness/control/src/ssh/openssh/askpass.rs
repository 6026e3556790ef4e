//! Answers the questions of `ssh`, and of the `ssh` that it starts for a jump host. Each calls the program in `SSH_ASKPASS`, which
//! passes question and answer through pipes. So no secret is in an argument, a variable or a file.

use std::{
    io::{self, BufRead as _, BufReader, PipeReader, PipeWriter, Write as _},
    time::Duration,
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::{MemoryFile, OpenSsh, Password, memory_file::path_of};

/// The question for a passphrase, up to the name of the key.
const PASSPHRASE: &str = "Enter passphrase for ";

/// A question, and what has become of it.
#[derive(Debug)]
pub(super) struct Question {
    /// The ID of the `ssh` that has asked.
    asker: u32,
    pub(super) is_for_jump_host: bool,
    pub(super) text: String,
    pub(super) is_answered: bool,
}

impl Question {
    /// Returns the key, if the question is for a passphrase.
    pub(super) fn key(&self) -> Option<&str> {
        let key = self.text.strip_prefix(PASSPHRASE)?;
        Some(key.trim_start_matches("key ").trim_matches(['\'', ':']))
    }

    /// Returns whether the question is one that no secret answers: whether to trust a host key, or the PIN of a token.
    pub(super) fn is_for_a_person(&self) -> bool {
        self.text.contains("(yes/no") || self.text.starts_with("Enter PIN for ")
    }
}

/// The program that `ssh` calls, and the questions so far.
pub(super) struct Askpass {
    pub(super) program: MemoryFile,
    pub(super) asked: Vec<Question>,
    questions: BufReader<PipeReader>,
    answers: PipeWriter,
    /// The ends of the pipes that the program opens.
    _theirs: (PipeWriter, PipeReader),
}

impl Askpass {
    pub(super) fn new() -> io::Result<Self> {
        let ((questions, ask), (hear, answers)) = (io::pipe()?, io::pipe()?);
        let (to, from) = (path_of(&ask)?, path_of(&hear)?);
        // With SSH_ASKPASS_PROMPT, `ssh` only shows a notice or wants a confirmation.
        let script = format!(
            r#"#!/bin/sh
[ -z "$SSH_ASKPASS_PROMPT" ] || exit 1
printf '%s %.2000s\0' "$PPID" "$1" >{to} && IFS= read -r answer <{from} && printf '%s\n' "$answer"
"#
        );
        Ok(Self {
            program: MemoryFile::new(script.as_bytes())?,
            asked: Vec::new(),
            questions: BufReader::new(questions),
            answers,
            _theirs: (ask, hear),
        })
    }

    /// Waits a moment for a question, and answers it. `master` is the ID of the `ssh` that logs in to the node. Returns `false` if
    /// the login must end here, because any answer would count as a wrong password.
    pub(super) fn serve(&mut self, how: &OpenSsh, master: u32) -> io::Result<bool> {
        let moment = Timespec::try_from(Duration::from_millis(5)).unwrap_or_default();
        let questions = PollFd::new(self.questions.get_ref(), PollFlags::IN);
        if !matches!(poll(&mut [questions], Some(&moment)), Ok(1)) {
            return Ok(true);
        }
        let mut bytes = Vec::new();
        self.questions.read_until(0, &mut bytes)?;
        let said = String::from_utf8_lossy(&bytes).replace(char::is_control, " ");
        let (asker, text) = said.split_once(' ').unwrap_or_default();
        let asker = asker.parse().unwrap_or_default();
        let mut question = Question {
            asker,
            is_for_jump_host: how.proxy.is_some() && asker != master,
            text: text.trim().to_owned(),
            is_answered: false,
        };
        let secret = self.secret_for(&question, how);
        question.is_answered = secret.is_some();
        // After an empty passphrase, `ssh` goes on with its next key.
        let goes_on = question.is_answered || question.key().is_some();
        self.asked.push(question);
        if goes_on {
            let line = secret.and_then(|it| it.reveal().lines().next());
            let line = format!("{}\n", line.unwrap_or_default());
            self.answers.write_all(line.as_bytes())?;
        }
        Ok(goes_on)
    }

    /// Each `ssh` gets the password once, and the passphrase once for each key.
    fn secret_for<'a>(&self, question: &Question, how: &'a OpenSsh) -> Option<&'a Password> {
        let is_same = |it: &Question| it.asker == question.asker && it.key() == question.key();
        match question.key() {
            _ if question.is_for_a_person() || self.asked.iter().any(is_same) => None,
            Some(_) => how.passphrase.as_ref(),
            None if question.is_for_jump_host => how.jump_password.as_ref(),
            None => how.password.as_ref(),
        }
    }
}
