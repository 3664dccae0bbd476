"""`make test-nightly`: what is exhaustive. Each directory is one job of .github/workflows/nightly.yml."""
