import { expect, test } from 'vitest';
import { whyScriptDenied } from '#work/executors/permissions/denied-commands.ts';

const DENIED = ['git push *', 'rm *'];

test.each([
  'git push',
  'make && git -C . push origin',
  'echo "$(git push)"',
  'echo `rm x`',
  'cat <(rm x)',
  'for f in a b; do if true; then rm "$f"; fi; done',
  'f() { /bin/rm x; }',
  'A=$(rm x) make',
  'A=1 g\\it "pu"sh',
  "sh -c 'true;git push'",
  'bash <<EOF\ngit push\nEOF',
  'find . | xargs rm',
  'git -c "a;b" push',
  'git $ACTION',
  'git {push,x}',
  '$TOOL x',
  'eval "$X"',
  'echo "unterminated',
  'git pu\0sh',
])('deny rules forbid %j', (script) => {
  expect(whyScriptDenied(DENIED, script)).toBeTypeOf('string');
});

test.each([
  'git status; echo push',
  'npm test 2>&1 | tail -n 20 > "$TMPDIR/log"',
  'ls *.ts $HOME',
  '[ -f a ] && npx tsc',
])('deny rules allow %j', (script) => {
  expect(whyScriptDenied(DENIED, script)).toBeUndefined();
});
