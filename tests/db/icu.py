"""Some builds of PostgreSQL lack ICU, such as conda-forge's of version 16."""

HAS_ICU = "SELECT EXISTS (SELECT FROM pg_collation WHERE collname = 'tr-x-icu')"


def require_icu(test, query):
    """Skips the rest of the test without ICU, and prints the line that tests/run repeats in its summary."""
    if query(HAS_ICU) != ["t"]:
        print(f"\nSKIPPED {test.id()}: this build of PostgreSQL lacks ICU", flush=True)
        test.skipTest("no ICU")
