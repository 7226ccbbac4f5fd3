import { expect, test } from 'vitest';
import { activityText } from '#surfaces/board/activity.ts';

const PLACE = { taskId: 'date', runId: 'plan-1', repository: '/my work/app' };
const WORKTREE = '/my work/app.worktrees/plan-1/date';

test.each([
  { why: 'a file in the worktree', line: `→ Edit: ${WORKTREE}/src/date.ts`, text: 'Editing src/date.ts' },
  { why: 'a worktree elsewhere', line: '→ write_file: /mnt/trees/plan-1/date/a.ts', text: 'Writing a.ts' },
  { why: 'the shared checkout', line: '→ Read: /my work/app/README.md', text: 'Reading README.md' },
  { why: 'several files', line: `→ edit: ${WORKTREE}/a.ts, ${WORKTREE}/b.ts`, text: 'Editing a.ts, b.ts' },
  { why: 'a file outside stays absolute', line: '→ Read: /etc/hosts', text: 'Reading /etc/hosts' },
  { why: 'so does another worktree', line: '→ Read: /t/plan-1/date2/a', text: 'Reading /t/plan-1/date2/a' },
  { why: 'a relative path is kept', line: '→ Read: src/plan-1/date/a', text: 'Reading src/plan-1/date/a' },
  { why: 'a command without its cd', line: `→ Bash: cd "${WORKTREE}" && npm test`, text: 'Running npm test' },
  { why: 'the worktree itself', line: `→ Grep: ${WORKTREE}`, text: 'Searching files' },
  { why: 'no argument', line: '→ TodoWrite', text: 'Updating its to-do list' },
  { why: 'a tool of an MCP server', line: '→ mcp__raft__task_note: hello', text: 'Calling task_note: hello' },
  { why: 'plain output', line: `at parse (file://${WORKTREE}/a.js:3)`, text: 'at parse (a.js:3)' },
  {
    why: 'the default run',
    line: '→ Read: /t/tasks/Fix--1/a',
    place: { runId: null, taskId: 'Fix' },
    text: 'Reading a',
  },
])('$why', ({ line, place, text }) => {
  expect(activityText(line, { ...PLACE, ...place })).toBe(text);
});
