version: 1
title: a scenario is deployed and rolled back during surges, while messages come twice and late
draw:
  faults: [deploy, roll-back, surge, duplicate-messages, late-messages]
