"""What test_incidents_cases.py and test_incidents_random.py play their incidents with."""
