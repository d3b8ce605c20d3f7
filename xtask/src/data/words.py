"""The lists of `emoji`, `joke` and `wordle`: words.py OUT, in the folder where their sources are unpacked."""

import json
import re
import sys
from pathlib import Path

import pyjokes
import zstandard

# By their place in pyjokes 0.8.3: coarse, grim, at a group's expense, garbled, or there twice. Read a newer version before taking it.
NOT_TOLD = {
    "en": {9, 24, 28, 79, 92, 97, 100, 101, 103, 104, 106, 113, 115, 117, 118, 119, 121, 122, 123, 125, 131, 145, 151, 162, 167, 169, 175},
    "de": {2, 3, 5, 7, 10, 16, 17, 19, 21, 25, 26, 31, 32, 34, 35, 39, 40, 42, 44, 46, 47, 48, 49, 50, 54},
    "es": {6, 15, 17, 27},
    "fr": {0, 3, 11, 13, 19},
}

# May be guessed, but are nobody's word of the day: offensive or unpleasant, then those that are hardly words.
NO_ANSWERS = """
abort abuse bawdy bigot bitch booby booty bosom buxom chink enema erect fagot fatty fetus gayer grope harem horny idiot kinky leper
loony lusty lynch moron nuder obese penis prick pussy queer semen sissy slave spank sperm spunk thong urine uteri vomit whore
abler acing aping apter awing axing barer baser coyer cuing delis dimer direr dunno edger eking genii gimme gonna gurus haler halon
kinda kiwis lamer laxer lemme liker maria menus multi muter rawer rifer ruing sager saris sizer slier sorta taxis thous treed unman
wanna weest wryer
""".split()


def pack(path, lines):
    path.write_bytes(zstandard.compress("".join(line + "\n" for line in lines).encode(), 19))


def keywords():
    for emoji, words in json.loads(Path("emojilib/dist/emoji-en-US.json").read_bytes()).items():
        yield emoji + "\t" + " ".join(words)


def jokes():
    for lang, left_out in NOT_TOLD.items():
        for at, joke in enumerate(pyjokes.get_jokes(lang, "neutral")):
            if at not in left_out:
                yield "\t".join([f"{lang}-{at}", lang, "puns" if lang == "de" else "programming", "", " ".join(joke.split())])


def five_letters(spellings, size):
    """SCOWL's sizes go from 10, the commonest words, to 95."""
    files = (file for spelling in spellings for file in Path("scowl/usr/share/dict/scowl").glob(spelling + "-words.*"))
    lists = (file.read_text("latin-1").split() for file in files if int(file.suffix[1:]) <= size)
    return sorted({word for words in lists for word in words if re.fullmatch("[a-z]{5}", word)})


def answers():
    inflected = re.compile("[^sui]s$|[^e]ed$")
    return (word for word in five_letters(["english", "american"], 35) if not inflected.search(word) and word not in NO_ANSWERS)


out = Path(sys.argv[1])
pack(out / "emoji/data/emoji-keywords.zst", keywords())
pack(out / "joke/data/pyjokes.zst", jokes())
pack(out / "wordle/data/wordle-answers.zst", answers())
pack(out / "wordle/data/wordle-guesses.zst", five_letters(["english", "american", "british", "variant_1"], 80))
