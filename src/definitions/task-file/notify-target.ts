/** Where the notifications of a run can go. */

/** Whether `text` is `desktop`, or an HTTP or HTTPS URL without credentials. */
export function isNotifyTarget(text: string): boolean {
  if (text === 'desktop') return true;
  if (!URL.canParse(text)) return false;
  const { password, protocol, username } = new URL(text);
  return (protocol === 'http:' || protocol === 'https:') && username === '' && password === '';
}

/** `NAME` if `text` is `$NAME`, with which a file keeps the URL of a webhook out of the repository. */
export function notifyVariableOf(text: string): string | undefined {
  return /^\$([A-Za-z_]\w*)$/.exec(text)?.[1];
}
