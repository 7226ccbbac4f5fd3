# yaml-language-server: $schema=../../docs/reference/task-file.schema.json
# The plan that `raft-manager demo` runs on a copy of shop/, with the scripted agent in agent/.

goal: Support discounts, sales tax and other currencies in the shop
workspace: worktree
secondPass: true
verify: node --test
into: main
retries: 0
criteria:
  - id: receipt
    text: A receipt in euros shows the total after discount and tax.
tasks:
  - id: discount
    title: Apply discount codes
    prompt: Let total() take a discount code. WELCOME10 is 10% off and STAFF25 is 25% off. Reject unknown codes.
    timeout: 3m

  - id: tax
    title: Add sales tax
    prompt: Let total() take a tax rate. Round to whole cents.
    timeout: 3m

  - id: currency
    title: Format other currencies
    prompt: Let formatMoney() take an ISO 4217 currency code. The default stays USD.
    timeout: 3m

  - id: receipt
    title: Print an itemized receipt
    prompt: Add receipt(), which lists the items and the total, with discount, tax and currency.
    dependsOn: [discount, tax, currency]

  - id: readme
    title: Document the new options
    prompt: Describe the options for discounts, tax and currencies in the README.
    dependsOn: [discount, tax, currency]
