//! Asks a broker about itself and its queues by sending messages to its management address (ActiveMQ Artemis User Manual,
//! "Management").

use fe2o3_amqp::{
    Receiver, Sender,
    types::{
        messaging::{AmqpValue, ApplicationProperties, Body, Message, Properties, Source},
        primitives::Value,
    },
};

use crate::{connection::Link, errors::BrokerError};

/// The default management address. A broker's configuration can name a different address.
const ADDRESS: &str = "activemq.management";
/// The resource name that refers to the broker itself in a management request.
pub(crate) const BROKER: &str = "broker";

/// A channel for management requests to a broker. Only one request may be pending at a time. If the caller abandons a request, it
/// must drop the channel, because a late answer could be mistaken for the answer to the next request.
pub(crate) struct Management {
    questions: Sender,
    answers: Receiver,
    /// The address of a temporary queue for the answers.
    reply_to: String,
}

impl Management {
    /// Opens a channel.
    pub(crate) async fn open(link: &mut Link) -> Result<Self, BrokerError> {
        let temporary = Source::builder().dynamic(true).build();
        let answers = Receiver::builder().name("answers").source(temporary);
        let answers = answers.attach(&mut link.session).await;
        let answers = answers.map_err(BrokerError::of)?;
        let address = answers.source().as_ref().and_then(|s| s.address.clone());
        let questions = Sender::attach(&mut link.session, "questions", ADDRESS).await;
        Ok(Self {
            questions: questions.map_err(BrokerError::of)?,
            answers,
            reply_to: address
                .ok_or_else(|| BrokerError::new("the broker created no reply queue"))?,
        })
    }

    /// Returns an attribute of a resource, such as `version` of [`BROKER`].
    pub(crate) async fn attribute(&mut self, of: &str, name: &str) -> Result<String, BrokerError> {
        self.ask(of, "_AMQ_Attribute", name, "").await
    }

    /// Invokes an operation on a resource. The arguments are a JSON array.
    pub(crate) async fn call(
        &mut self,
        on: &str,
        name: &str,
        args: &str,
    ) -> Result<String, BrokerError> {
        self.ask(on, "_AMQ_OperationName", name, args).await
    }

    /// Sends a request and returns the answer. The broker answers with a JSON array; this function strips the outer brackets.
    async fn ask(
        &mut self,
        of: &str,
        kind: &str,
        name: &str,
        args: &str,
    ) -> Result<String, BrokerError> {
        let asked = ApplicationProperties::builder()
            .insert("_AMQ_ResourceName", of)
            .insert(kind, name);
        let question = Message::builder()
            .properties(
                Properties::builder()
                    .reply_to(self.reply_to.as_str())
                    .build(),
            )
            .application_properties(asked.build())
            .value(args.to_owned())
            .build();
        let sent = self.questions.send(question).await;
        let outcome = sent.map_err(BrokerError::of)?;
        if !outcome.is_accepted() {
            return Err(BrokerError::new(format!(
                "the broker does not accept management requests: {outcome:?}"
            )));
        }
        let answer = self.answers.recv::<Body<Value>>().await;
        let answer = answer.map_err(BrokerError::of)?;
        let accepted = self.answers.accept(&answer).await;
        accepted.map_err(BrokerError::of)?;
        let succeeded = answer.message().application_properties.as_ref();
        let succeeded = succeeded.and_then(|all| all.get("_AMQ_OperationSucceeded"));
        let said = match answer.body() {
            Body::Value(AmqpValue(Value::String(said))) => said.trim(),
            // An operation without a result, such as `destroyQueue`, is answered without a text.
            _ => "",
        };
        let said = said
            .strip_prefix('[')
            .and_then(|s| s.strip_suffix(']'))
            .unwrap_or(said);
        match succeeded {
            Some(succeeded) if *succeeded == true.into() => Ok(said.to_owned()),
            _ => Err(BrokerError::new(said.trim_matches('"'))),
        }
    }
}
