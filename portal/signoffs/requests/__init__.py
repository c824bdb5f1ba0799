"""Signature requests: personal links, emailed codes and the limited access that they grant.

A company has one signer in a campaign, with a `SignatureRequest` for each letter
(docs/decisions.md#give-a-company-one-signer-per-campaign).

`case` decides which letter a link acts on, `stage` what it opens, `dispatch` which requests a replacement
ends, and `models.IS_CURRENT` whether a request still counts. A session reaches outside its campaign only
through `find_earlier_list`.
"""
