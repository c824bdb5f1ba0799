"""Mention a company in a letter's text."""


def mention(portal, name):
    """Publish a revision whose English text ends with *name*."""
    portal.scenario.publish(
        change=lambda code, text: f"{text}\n\n{name if code == 'en' else '以上の通り'} agrees.\n"
    )
