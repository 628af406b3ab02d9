interface Input {
  readonly text: string;
  readonly forbidden?: readonly string[];
}

const EMAIL = /[\w.+-]{1,64}@[\w-]+(\.[\w-]+)+/g;

export default function guardText({ text, forbidden = [] }: Input): string {
  const found = forbidden.find((phrase) => text.toLowerCase().includes(phrase.toLowerCase()));
  if (found !== undefined) throw new Error(`the text has the forbidden phrase "${found}"`);
  return text.replace(EMAIL, '[email]');
}
