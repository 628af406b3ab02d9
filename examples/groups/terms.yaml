# skein up --terms terms.yaml. Every setting is optional.
audit: { low: 0.05, medium: 0.5, high: 0.999 } # the probability that a spot check catches a wrong result
verifiers: others # or self, the default
prices:
  "*": { call: 10 } # whole units
  file_parse: { call: 50, cpuSecond: 100 }
feeBasisPoints: 1000 # 10% of a worker's earnings go to the treasury
stake: 1000 # the stake that another operator's node needs to receive calls
fines: { hello: 200 } # per wrong result; only for skills that you know are deterministic
givePerMinute: { key: 6000, operator: 30000 }
takePerMinute: { key: 6000, operator: 30000 }
