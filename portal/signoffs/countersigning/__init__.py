"""The officers' countersignatures, and the names and signature images that are printed with them."""
