"""An independent quorum evaluator for differential testing. Uses only integers and no portal code."""


def evaluate_by_brute_force(rule, roll, votes):
    """Return True if *votes* (member id to choice) meet the parsed *rule* for *roll*."""

    def share(text):
        top, _, bottom = str(text).partition("/")
        return int(top), int(bottom or 1)

    def approves(voter):
        choice = votes.get(voter.member_id)
        return choice == "approve" or (choice == "reserve" and rule["reservations"] == "count")

    def holds(condition):
        kind = condition["kind"]
        if kind == "all":
            return False not in [holds(child) for child in condition["of"]]
        if kind == "any":
            return True in [holds(child) for child in condition["of"]]
        if kind == "count":
            return len([1 for voter in roll if approves(voter)]) >= condition["at_least"]
        if kind == "category_at_least":
            same = [voter for voter in roll if voter.category == condition["category"] and approves(voter)]
            return len(same) >= condition["at_least"]
        if kind == "must_include":
            return set(condition["members"]) <= {voter.member_id for voter in roll if approves(voter)}
        if kind == "works_at_least":
            total = 0
            for voter in roll:
                total += voter.works if approves(voter) else 0
            return total >= condition["at_least"]
        if kind == "declines_at_most":
            against = {"decline"} | ({"abstain"} if rule["abstentions"] == "against" else set())
            return len([1 for voter in roll if votes.get(voter.member_id) in against]) <= condition["at_most"]
        numerator = denominator = 0
        for voter in roll:
            size = voter.weight if condition["by"] == "weight" else 1
            choice = votes.get(voter.member_id)
            if condition["of"] == "answered" and choice is None:
                continue
            if choice == "abstain" and rule["abstentions"] == "ignored":
                continue
            denominator += size
            numerator += size if approves(voter) else 0
        if denominator == 0:
            return False
        if "more_than" in condition:
            top, bottom = share(condition["more_than"])
            return numerator * bottom > top * denominator
        top, bottom = share(condition["at_least"])
        return numerator > 0 and numerator * bottom >= top * denominator

    return holds(rule["condition"])
