/**
 * Everyday English categories and their members. A question names a category, as in "Which pets?",
 * and its answers name members, as in "my beagle". Small embedding models often miss that link.
 */
import { stemOf } from './words.ts';

const PLACES = `
  america argentina australia austria bali belgium brazil canada chile china colombia croatia cuba
  denmark egypt england finland france germany greece iceland india indonesia ireland israel italy
  jamaica japan kenya korea mexico morocco netherlands norway peru philippines poland portugal russia
  scotland spain sweden switzerland thailand uk vietnam wales europe asia africa`;
const CITIES = `
  amsterdam athens atlanta austin bangkok barcelona beijing berlin boston chicago dallas denver detroit
  dubai dublin edinburgh houston istanbul lisbon london angeles madrid melbourne miami montreal moscow
  nashville york nyc orlando paris philadelphia portland prague rio rome diego francisco seattle seoul
  singapore sydney tokyo toronto vancouver vegas venice vienna`;
const STATES = `
  alaska arizona california carolina colorado florida georgia hawaii illinois maine michigan minnesota
  montana nevada ohio oregon tennessee texas utah vermont virginia washington`;
const TRAVEL = 'trip visit travel vacation holiday flew flight tour getaway abroad';
const SPORTS = `
  running ran jog marathon race swim cycling bike yoga pilates gym workout weights tennis golf soccer
  football basketball baseball hockey volleyball rugby boxing kickboxing karate taekwondo judo ski
  snowboard skate surf climbing rowing bowling`;
const OUTDOORS =
  'hike camping kayak canoe fishing sail surf climbing picnic trail beach lake mountain park walk garden';
const CRAFTS =
  'paint drawing sketch watercolor pottery sculpture knit sew photography woodworking craft poetry';
const PASTIMES = `${CRAFTS} reading writing cooking baking dance singing guitar piano gaming chess museum concert movie`;
const PETS = `
  dog puppy pup cat kitten kitty rabbit bunny hamster guinea parrot bird goldfish turtle tortoise snake
  lizard horse labrador retriever terrier beagle poodle shepherd adopted`;
const DESSERTS =
  'cake cupcake cookie pie tart brownie muffin pudding pastry chocolate cream cheesecake baked';
const DISHES = `
  recipe cook bake bread soup stew salad pasta lasagna risotto pizza curry chili taco burger sandwich sushi
  rice noodles chicken beef pork lamb steak salmon roast grilled vegetables cake cookie pie`;
const AILMENTS = `
  injury hurt pain broke sprained twisted fracture stitches surgery hospital doctor diagnosed sick illness
  flu cancer diabetes asthma allergy infection knee ankle`;

/** Each key lists the words that ask for a category. */
const MEMBERS: Readonly<Record<string, string>> = {
  'country nation abroad': `${PLACES} ${TRAVEL}`,
  'city town': `${CITIES} ${TRAVEL}`,
  state: STATES,
  'place location destination travel travelled trip vacation visit': `${TRAVEL} ${PLACES} ${CITIES} ${STATES}`,
  'sport exercise fitness workout athletic': SPORTS,
  'outdoor outdoors nature': OUTDOORS,
  'activity hobby pastime interest leisure': `${OUTDOORS} ${PASTIMES} ${SPORTS}`,
  'art artwork craft creative': `${CRAFTS} portrait canvas mural`,
  'pet animal': PETS,
  'food dish meal recipe cuisine cook eat dinner snack': DISHES,
  'dessert sweets treat bake': DESSERTS,
  'drink beverage': 'coffee tea juice soda smoothie beer wine cocktail whisky',
  instrument:
    'guitar piano violin cello drums flute clarinet saxophone trumpet ukulele bass keyboard',
  'music musician band singer song artist':
    'music song album band concert singer rock jazz blues pop rap classical listen',
  'book novel author literature': 'book novel read reading author series chapter',
  'movie film': 'movie film watched cinema series trilogy documentary',
  game: 'chess poker cards scrabble monopoly console nintendo xbox playstation rpg tournament played',
  'writing write': 'wrote novel poem story script screenplay blog journal article essay',
  'car vehicle':
    'car truck van suv motorcycle toyota honda ford tesla bmw audi mercedes subaru volvo ferrari',
  furniture: 'table chair desk sofa couch bed shelf bookshelf cabinet bench dresser',
  'clothing clothes outfit wear': 'shirt dress jacket coat hoodie jeans shoes sneakers hat scarf',
  'plant flower grow': 'garden planted rose tulip sunflower lily herbs tomato tree seeds',
  language: 'english spanish french german italian portuguese japanese chinese mandarin arabic',
  'family relative':
    'mom mum mother dad father parents sister brother son daughter kids husband wife grandma grandpa grandmother grandfather aunt uncle cousin niece nephew',
  'child children kid': 'son daughter youngest oldest baby toddler',
  parent: 'mom mum mother dad father',
  'married marry spouse partner relationship dating girlfriend boyfriend':
    'husband wife girlfriend boyfriend partner fiance married wedding engaged dating single breakup divorce',
  'job career profession occupation employer':
    'job work career hired promoted company office shift boss nurse teacher engineer manager',
  'education school study degree':
    'school college university degree class course studying graduated exam',
  'health injury injured illness medical ailment': AILMENTS,
  'stress destress relax unwind cope':
    'relax calm unwind stress therapy therapeutic peace escape recharge soothing meditate clears',
  'problem setback challenge difficulty obstacle struggle hardship':
    'setback tough rough struggle lost failed rejected broke damaged ruined accident injured frustrating',
  'charity charitable volunteer community cause':
    'volunteer donate charity fundraiser raise shelter homeless mentor nonprofit organized',
  event:
    'conference convention festival fair concert parade party workshop tournament competition show exhibition fundraiser attended hosted',
  'award prize achievement accomplishment win': 'won prize award trophy medal finals champion',
  'gift present': 'gift gave present birthday surprised received',
  'buy bought purchase': 'bought purchased ordered got new',
  'promote advertise marketing': 'ads campaign website social media instagram video posting flyers',
  'goal plan dream ambition aspiration future':
    'goal dream hope plan want aim someday thinking next',
  'feel emotion reaction react':
    'felt happy proud excited grateful thankful sad scared nervous overwhelmed',
  'favorite favourite': 'favorite favourite love best fan top',
  'die death loss': 'died passed lost funeral',
};

const BY_STEM: ReadonlyMap<string, string> = new Map(
  Object.entries(MEMBERS).flatMap(([names, members]) =>
    names.split(' ').map((name) => [stemOf(name), members] as const),
  ),
);

/** Returns the members of the category that a word names, as the text of a keyword search. */
export const membersOf = (word: string): string | undefined => BY_STEM.get(stemOf(word));
