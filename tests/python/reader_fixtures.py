"""Steps that the tests of replays and named subscribers share."""

from coordination_fixtures import SOON


def take(subscription, count):
    return [subscription.next(SOON) for _ in range(count)]


def publish_singly(topic, messages):
    """Give each message a command of its own."""
    for each in messages:
        topic.publish(each)


def values(subscription, count):
    return [each.value for each in take(subscription, count)]
