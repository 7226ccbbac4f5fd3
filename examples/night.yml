# A GitHub Actions workflow that works through the issues with the label "ready" every night, and opens a pull request
# for each. Copy it to .github/workflows/, and see docs/guides/unattended.md for the settings that it needs.
name: night

on:
  schedule:
    - cron: "17 22 * * *"
  workflow_dispatch:

# Two jobs at once would take the same issues.
concurrency: night

permissions:
  contents: write # pushes branches
  pull-requests: write # opens pull requests, and replies to reviews
  issues: write # comments on issues
  checks: read # finds failed checks
  statuses: read
  actions: write # reads the logs of failed jobs, and reruns them

jobs:
  night:
    runs-on: ubuntu-24.04
    # GitHub cancels the job at this limit, so keep it well above --time-limit.
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          # Agents must not find the token in the clone.
          persist-credentials: false

      - uses: actions/setup-node@v7
        with:
          node-version: 26

      # Add the steps that your project's tests need here, such as actions/setup-python.

      - name: Install raft-manager, Claude Code and the sandbox
        env:
          TARBALL_URL: ${{ vars.RAFT_MANAGER_TARBALL }}
        run: |
          sudo apt-get update
          sudo apt-get install --yes bubblewrap socat ripgrep
          sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
          curl --fail --location --output "$RUNNER_TEMP/raft-manager.tgz" "${TARBALL_URL:?set the variable RAFT_MANAGER_TARBALL}"
          npm install --global --ignore-scripts "$RUNNER_TEMP/raft-manager.tgz"
          npm install --global --allow-scripts=@anthropic-ai/claude-code @anthropic-ai/claude-code

      - name: Work through the issues
        env:
          # Set one of these secrets: an API key, or for a subscription the token of "claude setup-token".
          ANTHROPIC_API_KEY: ${{ secrets.ANTHROPIC_API_KEY }}
          CLAUDE_CODE_OAUTH_TOKEN: ${{ secrets.CLAUDE_CODE_OAUTH_TOKEN }}
          GH_TOKEN: ${{ github.token }}
        run: |
          git config --global user.name 'github-actions[bot]'
          git config --global user.email '41898282+github-actions[bot]@users.noreply.github.com'
          gh auth setup-git
          raft-manager trust raft-manager.yaml
          raft-manager plan --label ready --limit 10 --allow-empty --run --yes --pr-per-item \
            --budget-usd 20 --time-limit 2h --report "$RUNNER_TEMP/report.html"

      # The clone disappears with the runner. always() also holds after a timeout, unlike failure().
      - name: Save the work that was not delivered
        if: always()
        run: |
          work=(--branches='raft/*/result' --glob='refs/raft-removed/*' --not --remotes=origin)
          if [ -n "$(git rev-list --max-count=1 "${work[@]}")" ]; then
            git bundle create "$RUNNER_TEMP/work.bundle" "${work[@]}"
          fi

      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: night
          path: |
            ${{ runner.temp }}/report.html
            ${{ runner.temp }}/work.bundle
          if-no-files-found: ignore
