//! Parses the less common numbers of EDN. The scanner itself parses plain integers of up to 18 digits.

use crate::Datum;

/// Parses integers of more than 18 digits, hexadecimal integers, big integers such as `7N`, ratios, exact decimals such as `1.5M`,
/// and floating-point numbers.
pub(super) fn rare(token: &[u8]) -> Option<Datum> {
    let text = std::str::from_utf8(token).ok()?;
    let whole = |digits: &str| {
        let plain = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
        plain && (digits.len() == 1 || !digits.starts_with('0'))
    };
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    if let Some(digits) = unsigned.strip_prefix("0x").or(unsigned.strip_prefix("0X")) {
        let n = i64::from_str_radix(digits, 16).ok()?;
        return digits
            .bytes()
            .all(|b| b.is_ascii_hexdigit())
            .then_some(Datum::Int(match text.starts_with('-') {
                true => -n,
                false => n,
            }));
    }
    let integer = unsigned.strip_suffix('N').unwrap_or(unsigned);
    if whole(integer) {
        let plain = text.strip_suffix('N').unwrap_or(text);
        return Some(match plain.parse() {
            Ok(n) => Datum::Int(n),
            Err(_) => Datum::Number(plain.into()),
        });
    }
    if let Some((numerator, denominator)) = unsigned.split_once('/') {
        return (whole(numerator) && whole(denominator)).then(|| Datum::Number(text.into()));
    }
    let (decimal, exact) = match unsigned.strip_suffix('M') {
        Some(decimal) => (decimal, true),
        None => (unsigned, false),
    };
    let (mantissa, exponent) = match decimal.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, Some(exponent)),
        None => (decimal, None),
    };
    let digits = |s: &str| s.bytes().all(|b| b.is_ascii_digit());
    let (before, after) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let exponent_is_good = exponent.is_none_or(|e| {
        let e = e.strip_prefix(['-', '+']).unwrap_or(e);
        !e.is_empty() && digits(e)
    });
    if !(whole(before) && digits(after) && exponent_is_good) {
        return None;
    }
    if exact {
        return Some(Datum::Number(text.into()));
    }
    match text.parse::<f64>() {
        Ok(x) if x.is_finite() => Some(Datum::Float(x)),
        _ => Some(Datum::Number(text.into())),
    }
}
