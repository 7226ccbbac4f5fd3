import { readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { undoRollback } from '#work/executors/agent-cli/gemini/rollback.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';
import { write } from '../../../../../support/worktree/repository.ts';

const PROMPT = '{"id":"p","content":"größer"}\n';
const WORK = '{"id":"w","content":[{"functionResponse":{}}]}\n';
const REWIND = '{"$rewindTo":"p"}\n{"$set":{}}\n';
const SESSION = '.gemini/tmp/roses/chats/session-1-12345678.jsonl';

test.each([
  { why: 'a rollback of work is removed', kept: PROMPT + WORK, removed: REWIND },
  { why: 'so is one in a patch', kept: PROMPT + WORK, removed: '{"$patch":{"updates":[],"removeIds":["p","w"]}}\n' },
  { why: 'that of an unanswered prompt stays', kept: WORK + PROMPT + REWIND },
  { why: 'one before later messages stays', kept: PROMPT + WORK + REWIND + WORK },
  { why: 'an empty file stays', kept: '' },
  { why: 'a link is not followed', kept: PROMPT + WORK + REWIND, file: `${SESSION}.target` },
])('$why', async ({ file = SESSION, kept, removed = '' }) => {
  const cwd = realpathSync(ownFolder());
  write(cwd, { '.gemini/tmp/roses/.project_root': cwd, [file]: kept + removed });
  if (file !== SESSION) symlinkSync(join(cwd, file), join(cwd, SESSION));
  const session = { kind: 'resumed', id: '12345678-abcd' };
  await undoRollback({ environment: { HOME: cwd }, execution: { cwd }, session } as never);
  expect(readFileSync(join(cwd, file), 'utf8')).toBe(kept);
});
