//! Reads the values in documents. Clients store only whole numbers and lists of them, so any other value is corrupt.

use kit::CallError;
use mongodb::bson::{Bson, Document};

/// The name of the field that holds a document's value.
pub(crate) const VALUE: &str = "value";

/// Returns the number in a document.
pub(crate) fn number(document: &Document) -> Result<i64, CallError> {
    let number = document.get(VALUE).and_then(whole);
    number.ok_or_else(|| corrupt(document, "a whole number"))
}

/// Returns the list of numbers in a document. The list is empty if there is no document. A stored list is never empty, because
/// a document is created together with its first element.
pub(crate) fn numbers(document: Option<&Document>) -> Result<Vec<i64>, CallError> {
    let Some(document) = document else {
        return Ok(Vec::new());
    };
    let list = document
        .get_array(VALUE)
        .ok()
        .filter(|list| !list.is_empty());
    let list = list.ok_or_else(|| corrupt(document, "a list of whole numbers"))?;
    let element =
        |element| whole(element).ok_or_else(|| wrong(document, Some(element), "a whole number"));
    list.iter().map(element).collect()
}

/// Returns a whole number. Its width does not matter, because servers that imitate MongoDB may change it.
pub(crate) fn whole(value: &Bson) -> Option<i64> {
    value.as_i64().or(value.as_i32().map(i64::from))
}

/// Returns the error for a document whose value is not what clients store there.
pub(crate) fn corrupt(document: &Document, expected: &str) -> CallError {
    wrong(document, document.get(VALUE), expected)
}

fn wrong(document: &Document, value: Option<&Bson>, expected: &str) -> CallError {
    let quote = |value: Option<&Bson>| value.map_or_else(|| "nothing".to_owned(), Bson::to_string);
    let (id, value) = (quote(document.get("_id")), quote(value));
    CallError::corrupt(format!(
        "the document {id:.60} holds {value:.200} instead of {expected}"
    ))
}

#[cfg(test)]
mod tests {
    use mongodb::bson::doc;

    use super::*;

    #[test]
    fn a_value_that_is_not_a_whole_number_is_corrupt() {
        assert_eq!(number(&doc! { VALUE: 42_i64 }), Ok(42));
        let text = "the document 3 holds \"4x2\" instead of a whole number";
        assert_eq!(
            number(&doc! { "_id": 3, VALUE: "4x2" }),
            Err(CallError::corrupt(text))
        );
        for document in [doc! {}, doc! { VALUE: 4.2 }, doc! { VALUE: [42] }] {
            assert_eq!(
                number(&document).map_err(|e| e.class),
                Err(kit::CORRUPT_VALUE)
            );
        }
    }

    #[test]
    fn no_element_of_a_list_is_dropped() {
        assert_eq!(numbers(None), Ok(vec![]));
        assert_eq!(numbers(Some(&doc! { VALUE: [1_i64, 2] })), Ok(vec![1, 2]));
        for document in [
            doc! { VALUE: [1, "4x2"] },
            doc! { VALUE: [] },
            doc! { VALUE: 1 },
        ] {
            assert_eq!(
                numbers(Some(&document)).map_err(|e| e.class),
                Err(kit::CORRUPT_VALUE)
            );
        }
    }
}
