# yaml-language-server: $schema=../docs/reference/task-file.schema.json
# A plan for coding agents, for a Node project with an HTTP API. Copy it into your repository and replace the tasks.
#
#   raft-manager run coding-plan.yaml --dry-run    # validates it, and shows the order of the tasks
#   raft-manager run coding-plan.yaml

goal: Limit each API client to 100 requests per minute
executor: claude-code    # or codex, gemini, opencode, claude
workspace: worktree      # each task has its own branch and checkout
setup: npm ci            # runs in every new checkout
verify: npm test         # must pass in a clean checkout before a task is merged
secondPass: true         # a new conversation runs and repairs each change
review: {when: findings} # a reviewer judges changes that weaken tests or checks
into: main               # receives the result when all tasks are merged

tasks:
  - id: limiter
    title: Add a token bucket rate limiter
    prompt: Add a token bucket rate limiter that is keyed by client id. Inject the clock, so that tests need no sleeps.
    acceptance:
      - A client that exceeds its limit is told how long to wait
      - The buckets of idle clients are evicted

  - id: config
    title: Make the limit configurable
    prompt: Read the limit from RATE_LIMIT_PER_MINUTE, with a default of 100. Reject an invalid value at startup.

  - id: middleware
    title: Reject requests over the limit
    prompt: Apply the rate limiter to every route except the health check.
    acceptance:
      - A rejected request gets status 429 and a Retry-After header
    dependsOn: [limiter, config]    # starts from their merged work

  - id: docs
    title: Document the rate limit
    prompt: Describe the limit, its variable and the 429 response in the README.
    dependsOn: [middleware]
    review: false
