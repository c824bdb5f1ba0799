"""Set a draft's recipient."""

from portal import db
from portal.campaigns import service as campaigns


def set_addressee(office, names):
    campaign = db.read(campaigns.get_campaign, office.staff, office.letter.campaign_id)
    unchanged = {name: getattr(campaign, name) for name in ("title", "summary", "order_rule")}
    addressee = {**campaign.addressee, "names": names}
    db.run(campaigns.update_campaign, office.staff, campaign_id=campaign.id, addressee=addressee, **unchanged)
