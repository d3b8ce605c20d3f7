//! The definition of the `stream` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::commands::{CHANNEL, MESSAGES};
use super::preview::CARD;
use super::{commands, preview};
use sdk::{Service, Time};

/// What `commons services` lists as `stream`.
pub fn service() -> Service {
    let general = || "general".to_string();
    let said = || Message {
        id: "ce67cf65-2df5-45e7-9589-dfb40af1b4c7".into(),
        text: "Hey checkout this tweet".into(),
        timestamp: Time(1),
        channel: general(),
        ..Default::default()
    };
    Service::new("stream", "Channels of short messages, newest last")
        .category("social")
        .row(&CHANNEL)
        .row(&CARD)
        .table(&MESSAGES)
        .command(commands::create)
        .command(commands::send)
        .query(commands::list)
        .gather(commands::channels())
        .stream(commands::subscribe)
        .command(commands::delete_message)
        .command(commands::delete_channel)
        .query(commands::place)
        .query(commands::after)
        .job(preview::preview)
        .command(commands::describe)
        .query(preview::card)
        .command(preview::keep_card)
        .refuses::<CreateChannelRequest>(&[NAME_BLANK])
        .refuses::<SendMessageRequest>(&[CHANNEL_BLANK, MESSAGE_BLANK, TOO_FAST])
        .refuses::<ListMessagesRequest>(&[CHANNEL_BLANK])
        .refuses::<SubscribeRequest>(&[CHANNEL_BLANK])
        .refuses::<DeleteMessageRequest>(&[CHANNEL_BLANK])
        .refuses::<DeleteChannelRequest>(&[NAME_BLANK])
        .example(
            "Open a channel",
            CreateChannelRequest { name: general(), description: "The channel for all things".into() },
            CreateChannelResponse {},
        )
        .example(
            "Post a message",
            SendMessageRequest { channel: general(), text: "Hey checkout this tweet".into() },
            SendMessageResponse {},
        )
        .example(
            "Read it",
            ListMessagesRequest { channel: general(), limit: 0 },
            ListMessagesResponse { channel: general(), messages: vec![said()] },
        )
        .example(
            "List the channels",
            ListChannelsRequest::default(),
            ListChannelsResponse {
                channels: vec![Channel {
                    name: general(),
                    description: "The channel for all things".into(),
                    last_active: Time(1),
                }],
                cursor: String::new(),
            },
        )
        .stream_example(
            "Follow a channel behind a message that is gone",
            SubscribeRequest { channel: general(), after: "gone".into() },
            vec![SubscribeResponse { message: said() }],
        )
        .example(
            "Delete a message",
            DeleteMessageRequest { channel: general(), id: said().id },
            DeleteMessageResponse {},
        )
        .example("Delete the channel", DeleteChannelRequest { name: general() }, DeleteChannelResponse {})
}
