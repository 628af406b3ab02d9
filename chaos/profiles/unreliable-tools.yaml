version: 1
title: the application's tools are slow, fail, hang and lose answers, and its replicas fail
draw:
  faults: [slow-calls, failing-calls, hanging-calls, lost-answers, kill-replica, freeze-replica]
