"""Tests of signature requests, links, codes and assurance levels."""
