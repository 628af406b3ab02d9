# skein up --terms terms.yaml. Every line may be left out.
audit: { low: 0.05, medium: 0.5, high: 0.999 } # the chance that a wrong answer is caught
verifiers: others # or self, the default
prices:
  "*": { call: 10 } # whole units
  file_parse: { call: 50, cpuSecond: 100 }
feeBasisPoints: 1000 # a tenth of what a worker earns goes to the treasury
stake: 1000 # what a node of another operator needs to get calls
fines: { hello: 200 } # for each wrong answer, of skills that you know to repeat themselves
givePerMinute: { key: 6000, operator: 30000 }
takePerMinute: { key: 6000, operator: 30000 }
