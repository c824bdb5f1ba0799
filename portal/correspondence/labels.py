"""Labels that forms, pages and documents share."""

from portal.core.i18n.messages import LazyMessage, msg
from portal.correspondence import email_outcomes
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import DeliveryView
from portal.correspondence.models import DeliveryChannel, DeliveryState
from portal.notifications import outbox

CHANNEL_LABELS: dict[str, LazyMessage] = {
    DeliveryChannel.post: msg("Post"),
    DeliveryChannel.registered_post: msg("Registered post"),
    DeliveryChannel.courier: msg("Courier"),
    DeliveryChannel.by_hand: msg("By hand"),
    DeliveryChannel.web_form: msg("Upload or web form"),
    DeliveryChannel.email: msg("Email"),
    DeliveryChannel.agent: msg("Service on an agent"),
}
DELIVERY_LABELS: dict[str, LazyMessage] = {
    DeliveryState.prepared: msg("Prepared"),
    DeliveryState.queued: msg("Queued"),
    DeliveryState.test_inbox: msg("In test inbox"),
    DeliveryState.dispatched: msg("Sent"),
    DeliveryState.confirmed: msg("Delivery confirmed"),
    DeliveryState.failed: msg("Delivery failed"),
}
UNKNOWN_OUTCOME_LABEL = msg("May have been sent")
ASSESSMENT_LABELS: dict[str, LazyMessage] = {
    Assessment.met: msg("Met"),
    Assessment.partly: msg("Partly met"),
    Assessment.refused: msg("Rejected by recipient"),
    Assessment.unanswered: msg("Not answered"),
}
FAILURE_REASONS = {
    outbox.WITHDRAWN: msg("The email was not sent because the letter or a supplement was withdrawn."),
    outbox.RESTORED: msg(
        "The email was cancelled when the portal was restored from a backup. It may have been sent before "
        "that, so check with the recipient."
    ),
    outbox.TOO_LARGE: msg(
        "The letter is too large for the current email service. Download it and send it another way."
    ),
    email_outcomes.DELETED: msg("The email was deleted before the portal could record whether it was sent."),
}


def describe_edition(email: DeliveryView) -> LazyMessage:
    """Name the form in which an email from the portal had the letter."""
    if email.unsealed_copy:
        return msg("Unsealed copy of the letter")
    return msg("Public edition") if email.is_public_edition else msg("Recipient edition")
