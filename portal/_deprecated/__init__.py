"""Released definitions that the portal no longer uses. `portal._compat` resolves their old paths."""
