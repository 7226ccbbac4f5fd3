# yaml-language-server: $schema=../../docs/reference/task-file.schema.json
# The plan that `raft-manager demo` runs on a copy of shop/, with the scripted agent in agent/.

goal: Work through the issues of the shop
specification: |
  1. Let total() take a discount code. WELCOME10 is 10% off and STAFF25 is 25% off. Reject unknown codes.
  2. Let total() take a tax rate. Round to whole cents.
  3. Let formatMoney() take an ISO 4217 currency code. The default stays USD.
  4. Add receipt(), which lists the items and the total, with discount, tax and currency.
  5. Describe the options for discounts, tax and currencies in the README.
  6. Show a refund in parentheses.
workspace: worktree
history: items
secondPass: true
verify: node --test
into: main
retries: 0
criteria:
  - {id: item-1, text: Discount codes, coveredBy: [discount], item: true}
  - {id: item-2, text: Sales tax, coveredBy: [tax], item: true}
  - {id: item-3, text: Other currencies, coveredBy: [currency], item: true}
  - {id: item-4, text: An itemized receipt, coveredBy: [receipt], item: true}
  - {id: item-5, text: Document the new options, coveredBy: [receipt], item: true}
  - id: item-6
    text: Refunds in parentheses
    item: {outcome: {is: no-change, reason: formatMoney() does that already.}}
tasks:
  - id: discount
    title: Apply discount codes
    prompt: Do issue 1.
    timeout: 3m

  - id: tax
    title: Add sales tax
    prompt: Do issue 2.
    timeout: 3m

  - id: currency
    title: Format other currencies
    prompt: Do issue 3.
    timeout: 3m

  - id: receipt
    title: Print a receipt, and document the options
    prompt: Do issues 4 and 5.
    dependsOn: [discount, tax, currency]
