// The post-receive hook of the stand-in for GitLab; see `gitlab.ts`. It runs in the bare repository.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

const state = JSON.parse(readFileSync('gitlab.json', 'utf8'));
const count = Number(process.env.GIT_PUSH_OPTION_COUNT ?? 0);
const raw = Array.from({ length: count }, (_, at) => process.env[`GIT_PUSH_OPTION_${at}`]);
const options = Object.fromEntries(
  raw.flatMap((option) => {
    const [, key, value] = /^merge_request\.([^=]+)=?(.*)$/s.exec(option) ?? [];
    return key === undefined ? [] : [[key, value.trim() || true]];
  }),
);
if (options.description !== undefined) options.description = options.description.replaceAll('\\n', '\n');

/** Gitaly prints an alert between rules, with its words wrapped and centred. */
function alert(text) {
  const lines = [''];
  for (const word of text.split(/\s+/)) {
    if (lines.at(-1).length + 1 + word.length > 68) lines.push('');
    lines[lines.length - 1] += `${word} `;
  }
  const centred = lines.map((line) => `${' '.repeat(Math.max(0, (72 - line.trim().length) >> 1))}${line.trim()}`);
  return ['='.repeat(72), '', ...centred, '', '='.repeat(72)].join('\n');
}

state.lastOptions = raw;
const messages = [];
for (const change of readFileSync(0, 'utf8').trim().split('\n')) {
  const [, commit, ref] = change.split(' ');
  if (!/^refs\/heads\/(?:raft|feature)\//.test(ref) || /^0+$/.test(commit)) continue;
  const branch = ref.slice('refs/heads/'.length);
  const find = () => state.requests.find((one) => one.branch === branch && one.isOpen);
  if (count > 0 && state.refusal !== undefined) {
    const quoted = raw.map((option) => `'${option}'`).join(' ');
    messages.push(alert(`WARNINGS:\nError encountered with push options ${quoted}: ${state.refusal}`));
  } else if (find() !== undefined) Object.assign(find(), options);
  else if (options.create) state.requests.push({ ...options, branch, isOpen: true });
  const number = state.requests.indexOf(find()) + 1;
  if (number > 0 && !state.hidesRefs) execFileSync('git', ['update-ref', `refs/merge-requests/${number}/head`, commit]);
  const form = `${state.page}/-/merge_requests/new?merge_request%5Bsource_branch%5D=${encodeURIComponent(branch)}`;
  if (state.hidesLinks) continue;
  if (number > 0) messages.push(`View merge request for ${branch}:\n  ${state.page}/-/merge_requests/${number}`);
  else messages.push(`To create a merge request for ${branch}, visit:\n  ${form}`);
}
writeFileSync('gitlab.json', JSON.stringify(state));
process.stdout.write(messages.map((message) => `\n${message}\n\n`).join(''));
