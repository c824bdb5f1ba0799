"""Read untrusted spreadsheets (CSV in any encoding, XLSX, ODS) and write XLSX."""
