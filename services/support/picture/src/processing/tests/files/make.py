# Writes the files beside it with Pillow, so that our reading is checked against somebody else's writing.
from PIL import Image

picture = Image.new("RGB", (32, 16), "red")
picture.paste("lime", (16, 0, 32, 8))
picture.paste("blue", (0, 8, 16, 16))
picture.paste("white", (16, 8, 32, 16))
exif = Image.Exif()
exif[274] = 6
sideways = picture.rotate(90, expand=True)
sideways.save("sideways.png", exif=exif)
sideways.save("sideways.jpeg", exif=exif, subsampling=0, optimize=True)
sideways.save("sideways.webp", exif=exif, quality=90)
sideways.save("sideways.tiff", exif=exif, compression="tiff_lzw")
picture.save("progressive.jpeg", progressive=True)
picture.convert("CMYK").save("cmyk.jpeg", optimize=True)
picture.quantize(4).save("palette.bmp")
picture.save("lossless.webp", lossless=True)
picture.save("jpeg.tiff", compression="jpeg")
for name in "animated.gif", "animated.webp":
    picture.save(name, save_all=True, append_images=[picture.rotate(180)], duration=100, loop=0)
picture.resize((64, 64)).save("square.png")
