apiVersion: v2
name: shop
description: One object of each kind that makes an undo hard. No image is ever pulled.
version: 1.0.0
