# A workflow records every step. After a crash, the run resumes where it was.
plan: checkout
input: { cart: [{ price: 4, count: 3 }] }
steps:
  - { id: total, skill: ./total, input: "${input.cart}", retry: { attempts: 3 } }
  - { id: wait, skill: sleep, input: { for: 2s }, needs: [total] } # or 30d: the timer is durable
output: { charge: "${steps.total}" }
