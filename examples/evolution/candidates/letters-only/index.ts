/** This candidate fixes the accents, but loses digits. */
export default (title: string): string => {
  const plain = title.normalize('NFD').replace(/\p{Mark}/gu, '');
  const words = plain.toLowerCase().match(/[a-z]+/g);
  if (!words) throw new Error('the title has no words');
  return words.join('-');
};
