//! How long a request is repeated.

use std::sync::mpsc;
use std::time::Duration;

use super::super::failure::{Failure, Retry};
use super::super::retry::Retries;
use super::*;

fn record_pauses(retries: &mut Retries) -> mpsc::Receiver<Duration> {
    let (sender, pauses) = mpsc::channel();
    retries.sleep = Box::new(move |pause| sender.send(pause).unwrap());
    pauses
}

#[test]
fn a_pause_is_as_long_as_the_store_asks() {
    let date = "date: Fri, 01 Jan 2027 10:00:00 GMT\r\nretry-after: Fri, 01 Jan 2027 10:00:09 GMT\r\n\r\n";
    exchange(&[(503, "retry-after: 6\r\n\r\n"), (429, date), (200, "")], |mut store| {
        let pauses = record_pauses(&mut store.client.retries);
        store.get("a").unwrap();
        assert_eq!(Vec::from_iter(pauses.try_iter().map(|it| it.as_secs())), [6, 9]);
    });
    exchange(&[(503, "retry-after: 86400\r\n\r\n")], |store| assert!(store.get("a").is_err()));
}

#[test]
fn a_success_with_a_bad_body_is_repeated() {
    exchange(&[(200, &error("InternalError", "")), (200, "content-length: 4\r\n\r\nda"), (200, "data")], |store| {
        assert_eq!(store.get("a").unwrap(), b"data");
    });
}

#[test]
fn only_a_patient_reader_of_a_real_store_outlasts_an_outage() {
    let replies = [&[(200, "")][..], &[(HANG_UP, ""); 8], &[(200, "")]].concat();
    exchange(&replies, |mut store| {
        store.be_patient();
        store.get("a").unwrap();
        store.get("b").unwrap();
    });
    exchange(&replies[..5], |store| {
        store.get("a").unwrap();
        assert!(store.get("b").unwrap_err().to_string().contains("no response from"));
    });
    for wrong_endpoint in [(HANG_UP, ""), (502, "<html/>"), (200, "<html/>")] {
        exchange(&[wrong_endpoint; 4], |mut store| {
            store.be_patient();
            assert_eq!(store.list("").unwrap_err().kind(), ErrorKind::Other);
        });
    }
}

#[test]
fn a_command_waits_five_minutes_once_and_says_why() {
    let (sender, notices) = mpsc::channel();
    let mut retries = Retries::new();
    retries.is_patient = true;
    retries.notify = Box::new(move |line| sender.send(line.to_owned()).unwrap());
    let pauses = record_pauses(&mut retries);
    let busy = Failure { retry: Retry::After(Duration::ZERO), ..Failure::transient("SlowDown") };
    for expected_s in [280..=300, 2..=5] {
        retries.run::<()>(true, |_| Err(busy.clone())).unwrap_err();
        assert!(expected_s.contains(&pauses.try_iter().sum::<Duration>().as_secs()));
    }
    assert!(notices.try_recv().unwrap().starts_with("SlowDown; retrying for up to"));
}
