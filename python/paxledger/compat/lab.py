"""The names that `paxledger.lab` had in the first release."""

from paxledger.compat.lab_experiment import Experiment, ExperimentError, ExperimentWarning
from paxledger.compat.lab_schedule import Moment, Schedule, Step
from paxledger.compat.lab_summary import Summary
from paxledger.compat.lab_workloads import Keys, Mixed, Phonebook, Puts
from paxledger.compat.renamed import OldNames

LAB = OldNames("paxledger.lab")
LAB.add("lab.run()")(Experiment)
LAB.add('the warnings of lab.run(), and metadata["notes"]')(ExperimentError)
LAB.add("UserWarning")(ExperimentWarning)
LAB.add("Workload(keys=, distribution=)")(Keys)
LAB.add("Workload(reads=)")(Mixed)
LAB.add("Workload(reads=0)")(Puts)
LAB.add("phonebook()")(Phonebook)
LAB.add("at() or every() with an action")(Moment)
LAB.add("a list of Action")(Schedule)
LAB.add("Action")(Step)
LAB.add("the data frame of Result.summary()")(Summary)
