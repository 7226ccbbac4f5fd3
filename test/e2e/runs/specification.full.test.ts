import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

/** Plays every role, and fails unless its prompt has the end of the specification. Its first plan misses the feed. */
const AGENT = `
prompt=$(cat)
case $prompt in *'Last of all, add a feed.'*) ;; *) exit 1 ;; esac
case $AGENT_NAME:$TASK_ID in
  planner:replan) echo '{"tasks": [{"id": "feed", "prompt": "Add the feed."}]}' ;;
  planner:*) echo '{"criteria": [{"id": "c", "text": "It has pages."}], "tasks": [{"id": "pages", "prompt": "Add pages."}]}' ;;
  reviewer:*) echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict": "approve", "summary": "Fine.", "comments": []}' ;;
  tester:*)
    test -f feed || finding='{"kind": "unbuilt", "summary": "The feed."}'
    echo "VERDICT $RAFT_REVIEW_ID:" '{"criteria": [{"id": "c", "status": "met", "evidence": "ls"}], "findings": [' "$finding" ']}' ;;
  *) echo built > "$TASK_ID"; echo DONE ;;
esac
`;

test('every role gets a specification of almost 256 KiB, and the part that the planner has missed is built', async () => {
  const { top } = TestRepository.withFiles({ 'a.txt': '' });
  const project = openProject();
  write(project.folder, { 'agent.sh': AGENT, 'SPEC.md': `${'Add a page.\n'.repeat(21_800)}Last of all, add a feed.` });
  const files = ['--from', join(project.folder, 'SPEC.md'), '--executor', `exec: sh ${project.folder}/agent.sh`];
  const options = ['--agents', '1', '--verify', 'true', '--run', '--yes'];

  const { exitCode, stderr, stdout } = await project.start(['plan', ...files, ...options], { cwd: top }).ended;

  expect(exitCode, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/unbuilt 1.*^goal met: .*1 decision of the planner/ms);
  expect(readFileSync(join(top, 'feed'), 'utf8')).toBe('built\n');
});
